package suite

import (
	"os"
	"runtime/debug"
)

// callersGC is GOGC for the process of the callers, unless the environment sets it.
const callersGC = 400

// EaseGC raises GOGC for this process, but not for its nodes. The callers share the processors with
// the system, so frequent collections here would slow down every system. It does nothing if the
// environment sets GOGC.
func EaseGC() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(callersGC)
	}
}
