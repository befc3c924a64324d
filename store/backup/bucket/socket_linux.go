package bucket

import "golang.org/x/sys/unix"

// countUnacknowledged returns the number of bytes in a socket's send buffer.
func countUnacknowledged(fd uintptr) (int, error) {
	return unix.IoctlGetInt(int(fd), unix.SIOCOUTQ)
}
