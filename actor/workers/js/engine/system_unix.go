//go:build unix

package engine

import (
	"time"

	"golang.org/x/sys/unix"
)

// readThreadClock returns the CPU time of the calling thread.
func readThreadClock() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t) // it fails only for an unknown clock
	return time.Duration(t.Nano())
}

// releasePages lets the system take back whole pages. Their addresses stay valid.
func releasePages(p uintptr, n int) {
	_ = unix.Madvise(bytesAt(p, n), unix.MADV_DONTNEED) // after an error they only stay resident
}
