package store

import (
	"errors"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// ReadErrors returns what WriteErrors has written last, or nil.
func (e *Engine) ReadErrors() ([]byte, error) {
	b, err := e.readLimited(fileErrors, maxErrorsBytes)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	return b, err
}

// maxErrorsBytes has room for a history in which JSON escapes every character.
const maxErrorsBytes = 32 << 20

var errNearlyFull = errors.New("the disk is nearly full")

// WriteErrors replaces the file with the node's history of errors. No promise rests on that file.
// So a failure does not end the process, and the file leaves the disk's reserve alone.
func (e *Engine) WriteErrors(data []byte) error {
	if d := e.Disk(); d.Total > 0 && d.Free < d.Reserve+uint64(len(data)) {
		return errNearlyFull
	}
	path := e.fs.PathJoin(e.dir, fileErrors)
	f, err := e.fs.Create(path+".tmp", vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	if _, err = f.Write(data); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, e.fs.Remove(path+".tmp"))
	}
	if err := e.fs.Rename(path+".tmp", path); err != nil {
		return err
	}
	return e.syncDir(e.dir)
}
