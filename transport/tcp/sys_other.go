//go:build unix && (!linux || race)

package tcp

import "syscall"

// The race detector needs the ordinary calls: only they tell it that a read follows its write.

func sysRead(fd uintptr, b []byte) (int, error)  { return syscall.Read(int(fd), b) }
func sysWrite(fd uintptr, b []byte) (int, error) { return syscall.Write(int(fd), b) }
