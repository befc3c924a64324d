package nodecmd

import (
	"context"
	"os"
	"runtime/debug"

	"github.com/ringfence/ringfence/cmd/internal/nodecmd/malloc"
	"github.com/ringfence/ringfence/ring/util/memory"
)

// tuneCollector lets the heap grow, but not beyond its container. A process with Workers limits
// its garbage itself, since the isolates count too.
func tuneCollector(ctx context.Context, hasWorkers bool) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(malloc.GCPercent)
	}

	limits := memory.ReadLimits()
	if limits.IsSmall() {
		malloc.ReleaseLargeBlocks()
	}
	if !hasWorkers && needsGarbageLimit(limits) {
		go memory.LimitGarbage(ctx, func() int64 { return 0 })
	}
}

// needsGarbageLimit reports whether a process without Workers chooses Go's memory limit itself. An
// operator's GOMEMLIMIT stays as it was set, unless the process would be killed before reaching it.
func needsGarbageLimit(l memory.Limits) bool {
	return l.IsAtRiskFromGarbage() && l.Go >= l.Total()
}
