package store

import (
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"
)

// isUnclean reports whether the file system has found its own structures damaged.
func isUnclean(err error) bool { return errors.Is(err, unix.EUCLEAN) }

// dropCache makes the next reads of f reach the disk. The kernel's copy would hide its damage.
func dropCache(f vfs.File) {
	if fd := f.Fd(); fd != vfs.InvalidFd {
		_ = unix.Fadvise(int(fd), 0, 0, unix.FADV_DONTNEED) // it is only advice
	}
}
