//go:build unix

package js

import "syscall"

// readFileLimit returns how many files and sockets the process may have open.
func readFileLimit() int64 {
	files := syscall.Rlimit{Cur: 1024}
	_ = syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files) // after an error, assume the usual limit
	return int64(min(files.Cur, 1<<30))
}
