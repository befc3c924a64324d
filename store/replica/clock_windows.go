package replica

import (
	"time"

	"golang.org/x/sys/windows"
)

// clock reads GetTickCount64, which is monotonic and counts the time that the machine sleeps.
func clock() time.Duration { return windows.DurationSinceBoot() }
