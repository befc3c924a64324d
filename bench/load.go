package bench

import (
	"fmt"
	"math"
	"time"
)

// Load describes the operations and their rate. Zero values mean the defaults named here.
type Load struct {
	Callers int     // maximum number of operations at a time, 1 to 65,536. Default 256.
	Objects int     // number of objects, chosen at random, 1 to 10,000,000. Default 1,000.
	Fresh   bool    // instead, each operation has a new object, numbered from 0
	Pinned  bool    // instead, caller i always uses object i mod Objects
	Reads   float64 // share of reads, 0 to 1
	Payload int     // bytes in an operation, 0 to 1 MiB; the target decides how it uses them
	// open loop: operations per second. 0: closed loop, in which each caller waits for its reply.
	Rate   float64
	Window time.Duration // measured time. Default 10 s.
	// if not 0, the window ends after this many operations, and there is no warm-up
	Limit   int
	Warmup  time.Duration // time before the window that does not count
	Timeout time.Duration // limit for one operation, which may take a tenth longer. Default 30 s.
}

const (
	maxCallers = 1 << 16
	maxObjects = 10_000_000
	maxPayload = 1 << 20
	maxRate    = 10_000_000
)

// Check returns an error if Drive would refuse l.
func (l Load) Check() error { return l.Fill() }

// fill sets the defaults and returns an error for values that cannot be measured.
// Fill replaces zero values by their defaults, and then checks l.
func (l *Load) Fill() error {
	setDefault(&l.Callers, 256)
	setDefault(&l.Objects, 1000)
	setDefault(&l.Window, 10*time.Second)
	setDefault(&l.Timeout, 30*time.Second)
	switch {
	case l.Callers < 1 || l.Callers > maxCallers:
		return fmt.Errorf("%d callers: want 1 to %d", l.Callers, maxCallers)
	case l.Objects < 1 || l.Objects > maxObjects:
		return fmt.Errorf("%d objects: want 1 to %d", l.Objects, maxObjects)
	case l.Fresh && l.Pinned:
		return fmt.Errorf("cannot bind callers to objects when every operation uses a new object")
	case !(l.Reads >= 0 && l.Reads <= 1):
		return fmt.Errorf("read fraction %v: want 0 to 1", l.Reads)
	case l.Window < 0 || l.Warmup < 0 || l.Timeout < 0:
		return fmt.Errorf("duration %v, warm-up %v, timeout %v: none may be negative", l.Window,
			l.Warmup, l.Timeout)
	case l.Limit < 0 || l.Limit > maxObjects || l.Limit > 0 && l.Warmup > 0:
		return fmt.Errorf(
			"at most %d operations, warm-up %v: want 0 (no limit) to %d, "+
				"and no warm-up with a limit",
			l.Limit, l.Warmup, maxObjects,
		)
	case l.Payload < 0 || l.Payload > maxPayload:
		return fmt.Errorf("payload of %d bytes: want 0 to %d", l.Payload, maxPayload)
	case l.Rate < 0 || l.Rate > maxRate || math.IsNaN(l.Rate):
		return fmt.Errorf(
			"a rate of %v operations a second: want 0 (as fast as replies come) to %d",
			l.Rate, maxRate)
	}
	return nil
}

func setDefault[T comparable](v *T, d T) {
	var zero T
	if *v == zero {
		*v = d
	}
}
