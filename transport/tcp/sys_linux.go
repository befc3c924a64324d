//go:build !race

package tcp

import (
	"syscall"
	"unsafe"
)

// sysRead and sysWrite do not tell the scheduler of their system call. A call that it knows of
// wakes its monitor thread, which then moves the processor to another thread. That costs a tenth of
// a call without storage. The socket must not block, or it would stop the garbage collector.

func sysRead(fd uintptr, b []byte) (int, error)  { return transfer(syscall.SYS_READ, fd, b) }
func sysWrite(fd uintptr, b []byte) (int, error) { return transfer(syscall.SYS_WRITE, fd, b) }

func transfer(call, fd uintptr, b []byte) (int, error) {
	n, _, errno := syscall.RawSyscall(call, fd, uintptr(unsafe.Pointer(unsafe.SliceData(b))),
		uintptr(len(b)))
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}
