package store

import (
	"errors"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// privateFiles creates files that only their owner may read. The mode of the data directory is not
// enough, because the directory may be world-readable.
type privateFiles struct{ vfs.FS }

// Create implements vfs.FS.
func (p privateFiles) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := p.FS.Create(name, category)
	if err != nil {
		return f, err
	}
	if err := os.Chmod(name, 0o600); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Unwrap implements vfs.FS.
func (p privateFiles) Unwrap() vfs.FS { return p.FS }
