package store

import (
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// ballast is a file without data that holds space for the next start. A start writes tables before
// it can free anything, so a node whose disk has no byte left could otherwise never run again. Open
// removes the file.
type ballast struct {
	fs    vfs.FS
	path  string
	bytes uint64
}

// resize ignores errors: a file system that cannot allocate in advance has no ballast.
//
// It never lets go of the space that it keeps. A ballast shrinks just when the disk is filling. If
// it were removed and allocated again, a kill or another writer in between would leave none.
func (b *ballast) resize(bytes uint64) {
	if bytes == b.bytes {
		return
	}
	f, err := b.fs.OpenReadWrite(b.path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return
	}
	defer f.Close()
	if bytes > b.bytes {
		_ = f.Preallocate(0, int64(bytes))
	} else if cutFile(f, b.bytes, bytes) != nil {
		return
	}
	b.bytes = bytes
}

// cutFile frees the end of a file for which from bytes are allocated, and keeps the first to bytes.
func cutFile(f vfs.File, from, to uint64) error {
	t, ok := f.(interface{ Truncate(size int64) error }) // the operating system's files have it
	if !ok {
		return errors.ErrUnsupported
	}
	// Preallocate leaves the size as it is, and a truncation frees space only if the size falls.
	if err := t.Truncate(int64(from)); err != nil {
		return err
	}
	return t.Truncate(int64(to))
}
