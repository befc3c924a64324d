package post

import (
	"errors"
	"time"

	"github.com/ringfence/ringfence/actor"
)

// maxBusyPause bounds what a receiver can ask for.
const maxBusyPause = 5 * time.Second

// BusyPause reports whether a delivery has ended with err only because its receiver has too much to
// do, and how long to wait before Office.Postpone. jitter is in [0, 1).
func BusyPause(err error, jitter float64) (_ time.Duration, busy bool) {
	e, ok := errors.AsType[*actor.Error](err)
	if !ok || !e.Overloaded || e.Outcome != actor.DidNotRun || e.Remote || e.RetryAfter <= 0 {
		return 0, false
	}
	return time.Duration(float64(min(e.RetryAfter, maxBusyPause)) * (1 - jitter*0.9)), true
}

// Postpone ends a delivery whose receiver was busy. That is no failed try: with growing delays, the
// receiver would idle while its messages wait, and doctor would blame a sound method.
func (o *Office) Postpone(d *Delivery) { o.landed(d.item.line) }
