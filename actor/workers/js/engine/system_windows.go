package engine

import (
	"time"
	"unsafe"

	"golang.org/x/sys/windows"
)

var getThreadTimes = windows.NewLazySystemDLL("kernel32.dll").NewProc("GetThreadTimes")

// readThreadClock returns the CPU time of the calling thread. It advances in ticks of about 16 ms.
func readThreadClock() time.Duration {
	var created, exited, kernel, user int64 // in units of 100 ns
	// It fails only for a handle without the right to ask, and a thread has all rights to itself.
	_, _, _ = getThreadTimes.Call(uintptr(windows.CurrentThread()),
		uintptr(unsafe.Pointer(&created)), uintptr(unsafe.Pointer(&exited)),
		uintptr(unsafe.Pointer(&kernel)), uintptr(unsafe.Pointer(&user)))
	return time.Duration(kernel+user) * 100
}

// releasePages lets the system take back whole pages. Their addresses stay valid.
func releasePages(p uintptr, n int) {
	// After an error they only stay resident.
	_, _ = windows.VirtualAlloc(p, uintptr(n), windows.MEM_RESET, windows.PAGE_READWRITE)
}
