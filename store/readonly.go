package store

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/ringfence/ringfence/ring"
)

// OpenReadOnly opens the data directory of a stopped node and never changes it. It creates, repairs
// and removes nothing, and all writes fail. Meanwhile no node can use the directory, but other
// readers can. After a crash, it replays the WAL as a node would, but in memory. If a call finds
// damage it returns an error; the process does not end.
func OpenReadOnly(dir string, opts Options) (*Engine, error) {
	return openReader(dir, opts, false)
}

// OpenDamaged is OpenReadOnly for a directory that it refuses as damaged. It needs only the list of
// the database's files, and a read that meets another damaged file fails. All replicas count as
// regressed. If the journal is damaged, they have only their applied state: see HasLogs.
func OpenDamaged(dir string, opts Options) (*Engine, error) { return openReader(dir, opts, true) }

// HasLogs reports whether the Raft logs can be read.
func (e *Engine) HasLogs() bool { return !e.lacksLogs }

func openReader(dir string, opts Options, isSalvage bool) (*Engine, error) {
	e := newReader(dir, &opts)
	e.isSalvage = isSalvage
	if info, err := e.fs.Stat(dir); err != nil {
		return nil, fmt.Errorf("data directory %s: %w", dir, err)
	} else if !info.IsDir() {
		return nil, fmt.Errorf("data directory %s is a file", dir)
	}
	known, err := e.readFormat()
	if err != nil {
		return nil, err
	}
	if known == 0 {
		return nil, fmt.Errorf("data directory %s holds no Ringfence data, "+
			"or its first start was interrupted: there is no file %s in it", dir, fileFormat)
	}
	if e.lock, err = e.fs.Lock(e.fs.PathJoin(dir, fileLock)); err != nil {
		return nil, fmt.Errorf("%w; or ask the node with --server", e.lockError(err))
	}
	if err := e.loadReadOnly(opts, known); err != nil {
		return nil, errors.Join(e.abandon(err), e.lock.Close())
	}
	return e, nil
}

// newReader returns an engine that can change nothing, and gives opts its file system.
func newReader(dir string, opts *Options) *Engine {
	under, shared := opts.FS, false
	if under == nil {
		under, shared = vfs.Default, true
	}
	opts.FS = readOnlyFS{under, shared}

	e := newEngine(dir, *opts)
	e.isReadOnly = true
	e.fatal = func(msg string) {
		e.log.Error("cannot read the data directory", "dir", dir, "error", msg)
	}
	return e
}

func (e *Engine) loadReadOnly(opts Options, known ring.NodeID) error {
	o := pebbleOptions(e, opts, true)
	o.ReadOnly = true
	o.DisableConsistencyCheck = e.isSalvage
	o.EventListener.DataCorruption = func(i pebble.DataCorruptionInfo) {
		e.log.Error("damaged", "dir", e.dir, "path", i.Path, "error", i.Details.Error())
	}
	err := openDatabase(e, o)
	if err == nil && e.isSalvage {
		err = reopenWithMissingBlobs(e, o)
	}
	if err != nil {
		return e.openError(err)
	}

	if err := e.loadIdentity(known); err != nil {
		return err
	}
	if e.isSalvage {
		e.watermark.lost = true
		err := e.loadJournal()
		if isRefusal(err) { // the logs may be intact, with writes that the state lacks
			return err
		}
		e.lacksLogs = err != nil
		return nil
	}
	if err := e.loadWatermark(); err != nil {
		return err
	}
	return e.loadJournal()
}

// reopenWithMissingBlobs lets Pebble find the names of the blob files that are gone. It panics when
// it needs one that it has not listed at its start, and only fails the read of one that does not
// open.
func reopenWithMissingBlobs(e *Engine, o *pebble.Options) error {
	files, err := e.listBlobFiles()
	if err != nil {
		return err
	}
	var missing []string
	for _, f := range files {
		if !e.hasFile(f.path) {
			missing = append(missing, e.fs.PathBase(f.path))
		}
	}
	if len(missing) == 0 {
		return nil
	}

	if err := e.abandon(nil); err != nil {
		return err
	}
	o.FS = paddedFS{o.FS, missing}
	return openDatabase(e, o)
}

// paddedFS lists further names in each directory.
type paddedFS struct {
	vfs.FS
	names []string
}

func (p paddedFS) List(dir string) ([]string, error) {
	names, err := p.FS.List(dir)
	return append(names, p.names...), err
}

// checkTornManifest tells a MANIFEST that a crash has torn from one that has lost its end. Pebble
// would open both, and delete the files of the lost part, which may be the only copy of their data.
func (e *Engine) checkTornManifest(opts Options, known ring.NodeID) error {
	r := newReader(e.dir, &opts)
	err := r.abandon(r.loadReadOnly(opts, known))
	switch {
	case r.watermark.behind:
		return e.Damaged(errors.New("the MANIFEST of its database has lost its end"))
	case isFailedRead(err):
		return err
	}
	return nil // Open meets any other error too, and deletes nothing
}

var errReadOnly = errors.New("store: the data directory is open read-only")

// readOnlyFS refuses all changes.
type readOnlyFS struct {
	vfs.FS
	shared bool // FS is the operating system's: lock files are only locked for reading
}

func (readOnlyFS) Create(string, vfs.DiskWriteCategory) (vfs.File, error) {
	return nil, errReadOnly
}
func (readOnlyFS) Link(string, string) error { return errReadOnly }

func (readOnlyFS) OpenReadWrite(string, vfs.DiskWriteCategory,
	...vfs.OpenOption) (vfs.File, error) {
	return nil, errReadOnly
}
func (readOnlyFS) Remove(string) error                { return errReadOnly }
func (readOnlyFS) RemoveAll(string) error             { return errReadOnly }
func (readOnlyFS) Rename(string, string) error        { return errReadOnly }
func (readOnlyFS) MkdirAll(string, os.FileMode) error { return errReadOnly }
func (readOnlyFS) ReuseForWrite(string, string, vfs.DiskWriteCategory) (vfs.File, error) {
	return nil, errReadOnly
}

func (f readOnlyFS) Lock(name string) (io.Closer, error) {
	if f.shared {
		return lockShared(name)
	}
	return f.FS.Lock(name)
}
