package bucket

import (
	"io/fs"
	"syscall"
	"time"
)

// arrivalTime returns the time of the inode's last change, which cp -a and rsync cannot preserve.
func arrivalTime(info fs.FileInfo) time.Time {
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		return time.Unix(st.Ctim.Unix())
	}
	return time.Time{}
}
