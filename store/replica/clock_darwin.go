package replica

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// clock reads CLOCK_MONOTONIC_RAW. On macOS it is monotonic and counts the time that the machine
// sleeps; the clock of package time does not. A lease must not outlive the promises behind it: they
// run out while the machine sleeps.
func clock() time.Duration {
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC_RAW, &ts); err != nil {
		panic(fmt.Sprintf("replica: cannot read CLOCK_MONOTONIC_RAW, which clock leases need: %v",
			err))
	}
	return time.Duration(ts.Nano())
}
