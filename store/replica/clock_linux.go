package replica

import (
	"fmt"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// clock reads CLOCK_BOOTTIME. It is monotonic and, unlike the clock of package time, does not stop
// while the machine is suspended. A lease must not outlive the promises behind it: they run out
// while the machine sleeps.
func clock() time.Duration {
	var ts unix.Timespec
	// The call never blocks, so the scheduler need not know of it, as it would with
	// unix.ClockGettime.
	_, _, err := unix.RawSyscall(unix.SYS_CLOCK_GETTIME, unix.CLOCK_BOOTTIME,
		uintptr(unsafe.Pointer(&ts)), 0)
	if err != 0 {
		panic(fmt.Sprintf("replica: this system has no CLOCK_BOOTTIME, which clock leases need: %v",
			err))
	}
	return time.Duration(ts.Nano())
}
