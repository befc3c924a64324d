package js

import (
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// maxDelay is 100 years in milliseconds, as in workerd. A time.Duration holds 292.
const maxDelay = 100 * 365 * 24 * 3600 * 1000

var timerFuncs = map[string]stepFunc{
	"setTimer": func(s *step, a engine.Args) (any, error) {
		in, id := s.in, a.Int(0)
		delay := time.Duration(min(max(a.Int(1), 0), maxDelay)) * time.Millisecond
		// The timers of one step count from one time. Otherwise a slow step would reorder them.
		if s.began == 0 {
			s.began = time.Since(in.born) + 1
		}
		from := endless
		if repeats := a.Bool(2); !repeats {
			from = s.findLineage()
		}
		in.mu.Lock()
		defer in.mu.Unlock()
		if !in.loop.SetTimer(&s.sc.Scope, id, int64(s.began-1+delay),
			callback{"timer", []any{in.number, id}, s.findLabel(), from, nil}) {
			return nil, errPending
		}
		return nil, nil
	},
	"weakenTimer": func(s *step, a engine.Args) (any, error) {
		s.in.mu.Lock()
		defer s.in.mu.Unlock()
		s.in.loop.WeakenTimer(a.Int(0))
		return nil, nil
	},
	"clearTimer": func(s *step, a engine.Args) (any, error) {
		s.in.mu.Lock()
		defer s.in.mu.Unlock()
		s.in.loop.ClearTimer(a.Int(0))
		return nil, nil
	},
}

// armTimers sets Go's timer for the first of the loop. A step that has set timers calls it at its
// end: one that fired earlier could overtake a shorter one of the same step.
func (in *instance) armTimers() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.arm()
}

func (in *instance) arm() {
	at, ok := in.loop.NextTimer()
	if !ok || in.life.Err() != nil {
		return
	}
	wait := time.Duration(at) - time.Since(in.born)
	if in.timer == nil {
		in.timer = time.AfterFunc(wait, in.fireTimers)
	} else {
		in.timer.Reset(wait)
	}
}

func (in *instance) fireTimers() {
	in.mu.Lock()
	woken := in.loop.Fire(int64(time.Since(in.born)))
	in.arm()
	in.wake(woken...)
}

// The host drops an object after a minute without events. While timers or operations are pending, a
// task comes more often than that, until keptFor after the last other event.
const (
	keepEvery = 20 * time.Second
	keptFor   = 15 * time.Minute
)

// noteEvent follows each event of an object. What the event leaves behind must keep the activation,
// and may have to delay a hand-over.
func (in *instance) noteEvent() {
	in.mu.Lock()
	in.noteChange()
	left := in.loop.Pending() > 0
	if left {
		in.keepAlive()
	}
	in.mu.Unlock()
	if left || in.sockets.marks.set.Load() {
		in.enlist()
		in.guardWork()
	}
}

// keepAlive must be called with the instance's lock held.
func (in *instance) keepAlive() {
	if in.keeping || in.life.Err() != nil {
		return
	}
	in.keeping = true
	time.AfterFunc(keepEvery, func() {
		in.mu.Lock()
		in.keeping = false
		if in.loop.Pending() > 0 {
			in.loop.Post(nil, callback{})
		}
		in.wake()
	})
}
