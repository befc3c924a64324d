package store

import (
	"context"
	"errors"
	"io/fs"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Pebble keeps up to five old WALs for reuse, and has no call to drop them. They take as much space
// as memtables, and hold values that were deleted long ago. So the engine removes them itself, and
// diskGuard creates a new file when Pebble asks for one that is gone.

// wals returns the paths of all WALs.
func (e *Engine) wals() (paths []string, err error) {
	dir := e.fs.PathJoin(e.dir, dirDatabase)
	names, err := e.fs.List(dir)
	for _, name := range names {
		if isWAL(name) {
			paths = append(paths, e.fs.PathJoin(dir, name))
		}
	}
	return paths, err
}

// replaceWALs leaves the database with a single, new WAL.
//
// Only WALs that were listed before the flush may be removed: the flush puts all their contents
// into tables, and the MANIFEST says so when it ends. A later WAL has acknowledged writes that are
// nowhere else.
func (e *Engine) replaceWALs(ctx context.Context) error {
	e.disk.noReuse.Store(true)
	defer e.disk.noReuse.Store(false)
	old, err := e.wals()
	if err == nil {
		err = e.flush(ctx)
	}
	if err != nil {
		return err
	}
	for _, path := range old {
		if err := e.fs.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// ReuseForWrite implements vfs.FS.
func (g *diskGuard) ReuseForWrite(old, name string,
	category vfs.DiskWriteCategory) (f vfs.File, err error) {
	if g.noReuse.Load() || g.space.isTight() {
		err = g.FS.Remove(old)
	} else {
		f, err = g.FS.ReuseForWrite(old, name, category)
	}
	if err == nil && f == nil || errors.Is(err, fs.ErrNotExist) {
		return g.Create(name, category)
	}
	return g.guard("reusing", name, f, err)
}
