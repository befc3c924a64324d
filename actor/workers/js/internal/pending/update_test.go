package pending

import (
	"math/rand/v2"
	"testing"
	"time"
)

var zero = time.Unix(1e9, 0)

func at(seconds float64) time.Time { return zero.Add(time.Duration(seconds * float64(time.Second))) }

func TestDecide(t *testing.T) {
	call, timer := Work{Kind: Handler, Began: at(-10)}, Work{Kind: Timer, Began: zero, Due: at(60)}
	young := Work{Kind: Handler, Began: at(0.9)}
	for name, c := range map[string]struct {
		delay      time.Duration
		work       []Work
		asked      bool
		now, until float64
		want       Action
	}{
		"idle":                      {time.Hour, nil, false, 1, 1, Replace},
		"immediate, timer":          {0, []Work{timer}, false, 1, 1, Replace},
		"immediate, call":           {0, []Work{call}, true, 1, 6, Hold},
		"immediate, call, no event": {0, []Work{call}, false, 100, 100, Serve},
		"immediate, promise":        {0, []Work{{Kind: Promise}}, false, 1, 30, Hold},
		"deferred, timer":           {time.Hour, []Work{timer}, true, 0.1, 0.1, Serve},
		"deferred, long call":       {time.Hour, []Work{call, young}, true, 1, 1, Serve},
		"deferred, young call":      {time.Hour, []Work{young}, true, 1, 1.15, Hold},
		"deferred, listener":        {time.Hour, []Work{young, {Kind: Listener, Began: at(1)}}, true, 1, 1, Serve},
		"overdue, long call":        {time.Second, []Work{call}, false, 1, 1, Replace},
		"overdue, young call":       {time.Second, []Work{call, young}, true, 1, 5.9, Hold},
	} {
		var u Update
		u.Note(zero, c.delay)
		if got, until := u.Decide(at(c.now), c.work, c.asked); got != c.want ||
			until.Sub(at(c.until)).Abs() > time.Microsecond {
			t.Errorf("%s: got %v until %v, want %v", name, got, until.Sub(zero), c.want)
		}
	}
}

// Whatever the work, and however many deployments follow.
func TestEveryUpdateEndsAndNoEventWaitsLong(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		var u Update
		delay := time.Duration(r.IntN(3)) * 20 * time.Second
		u.Note(zero, delay)
		for now := zero; ; now = now.Add(time.Duration(r.IntN(1500)) * time.Millisecond) {
			work := make([]Work, 1+r.IntN(3))
			for i := range work {
				work[i] = Work{Kind: 1 << r.IntN(6), Endless: r.IntN(9) == 0, Awaited: r.IntN(2) == 0,
					Began: now.Add(-time.Duration(r.IntN(8000)) * time.Millisecond)}
			}
			u.Note(now, delay)
			serves := u.ServesBeside(now, work[0], true)
			do, until := u.Decide(now, work, true)
			if serves && do != Serve {
				t.Fatalf("seed %d: %v beside %+v", seed, do, work[0])
			}
			if do == Replace {
				break
			}
			if until.Sub(now) > HoldTime || do == Hold && !until.After(now) ||
				now.Sub(zero) > delay+HoldTime {
				t.Fatalf("seed %d: %v until %v, at %v", seed, do, until.Sub(zero), now.Sub(zero))
			}
		}
	}
}

func TestOneLongPieceOfWorkDecides(t *testing.T) {
	var u Update
	u.Note(zero, time.Minute)
	for w, long := range map[Work]bool{
		{Kind: Timer, Endless: true}:             true,
		{Kind: Timer, Began: at(1), Due: at(30)}: true,
		{Kind: Timer, Began: at(1), Due: at(3)}:  false,
		{Kind: Handler, Began: at(-10)}:          true,
		{Kind: Handler, Began: at(1)}:            false,
	} {
		if u.ServesBeside(at(1), w, true) != long || !u.ServesBeside(at(1), w, false) ||
			u.ServesBeside(at(60), w, false) {
			t.Errorf("%+v: want %v for an event, true for a timer, and false in the end", w, long)
		}
	}
}

func TestDelaysMove(t *testing.T) {
	for w, want := range map[Work]bool{
		{Kind: Promise}:                           true,
		{Kind: Operation}:                         true,
		{Kind: Timer, Due: at(25)}:                true,
		{Kind: Timer, Due: at(26)}:                false,
		{Kind: Timer, Due: at(1), Endless: true}:  false,
		{Kind: Timer, Due: at(20), Awaited: true}: false,
		{Kind: Listener}:                          false,
	} {
		if w.DelaysMove(zero, at(25)) != want || w.DelaysMove(at(25), at(25)) {
			t.Errorf("%+v: want %v before the deadline, and false from then on", w, want)
		}
	}
}

func TestGraceEndsWithTheDelayOrAfterGraceTime(t *testing.T) {
	if new(Update).IsPastGrace(zero) {
		t.Error("an update that has not begun is past its grace period")
	}

	for name, c := range map[string]struct {
		delays []time.Duration // of deployments, 10 s apart
		end    float64
	}{
		"immediate":                {[]time.Duration{0}, 30},
		"immediate twice":          {[]time.Duration{0, 0}, 30},
		"deferred":                 {[]time.Duration{5 * time.Minute}, 300},
		"deferred, then immediate": {[]time.Duration{5 * time.Minute, 0}, 40},
	} {
		var u Update
		for i, delay := range c.delays {
			u.Note(at(float64(10*i)), delay)
		}
		if u.IsPastGrace(at(c.end-0.1)) || !u.IsPastGrace(at(c.end)) {
			t.Errorf("%s: the grace period does not end after %v s", name, c.end)
		}
	}
}
