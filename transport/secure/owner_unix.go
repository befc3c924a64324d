//go:build unix

package secure

import (
	"os"
	"syscall"
)

// chownLike gives f the user and group of another file.
func chownLike(f *os.File, other os.FileInfo) error {
	s := other.Sys().(*syscall.Stat_t)
	err := f.Chown(int(s.Uid), int(s.Gid))
	if int(s.Uid) == os.Geteuid() && other.Mode()&0o070 == 0 {
		return nil // only the group can have failed, and it has no rights
	}
	return err
}
