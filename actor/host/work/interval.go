package work

import (
	"fmt"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/internal/event"
)

// series is the times of a schedule that repeats: a cron line or an interval.
type series interface {
	// after returns the first time after ms, or 0 if there is none.
	after(ms int64) int64
	// latest returns the last time in (first, now], or else first.
	latest(first, now int64) int64
}

// IsInterval reports whether actor.Every has made w.
func (w When) IsInterval() bool { return strings.HasPrefix(w.Spec, event.EveryPrefix) }

// series returns the times of w, which repeats. An interval counts from origin.
func (w When) series(origin int64) (series, error) {
	if !w.IsInterval() {
		return w.parse()
	}
	d, err := time.ParseDuration(strings.TrimPrefix(w.Spec, event.EveryPrefix))
	if err != nil || d < time.Millisecond || w.Zone != "" {
		return nil, fmt.Errorf("the interval %.60q is invalid; want a duration of at least 1ms, "+
			"without a zone", w.Spec)
	}
	return interval{origin, (d - 1).Milliseconds() + 1}, nil // rounded up: no run is early
}

// interval is the times that are whole steps before or after origin.
type interval struct{ origin, step int64 }

func (i interval) after(ms int64) int64 {
	return ms + i.step - ((ms-i.origin)%i.step+i.step)%i.step
}

func (i interval) latest(first, now int64) int64 { return max(first, i.after(now)-i.step) }

// intervalSuffix follows the stored method of an interval. Its text is part of the format.
const intervalSuffix = " (needs 0.3.0)"
