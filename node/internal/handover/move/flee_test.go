package move

import (
	"testing"
	"time"
)

// playFlight drives a move of Flee for a minute, on a shard that every Drain pauses. It returns the
// last action, its time, and the longest pause.
func playFlight(t *testing.T, see func(now, pausedAt time.Duration) Facts) (do Action,
	now, longest time.Duration) {
	m, paused, since := Flee(0).UpTo(4*time.Second), false, time.Duration(0)
	for now < time.Minute {
		f := see(now, since)
		f.Able, f.Paused = true, paused
		do, again := m.Step(now, f)
		if paused {
			longest = max(longest, now-since)
		}
		switch do {
		case Pass, Cancel, Drop:
			return do, now, longest
		case Drain, DrainNow:
			paused, since = true, now
			continue
		case Resume:
			paused = false
		}
		if again <= now {
			t.Fatalf("at %v it wants %q, and to be called again at %v", now, do, again)
		}
		now = again
	}
	return Wait, now, longest
}

func TestSickNodeCancelsOnlyIfCallsKeepFailing(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		see      func(now time.Duration) Facts
		from, to time.Duration // of the Cancel; 0: none
	}{
		"in time":  {see: func(time.Duration) Facts { return Facts{} }},
		"a hiccup": {see: func(now time.Duration) Facts { return Facts{Harms: now < 3*s} }},
		"two hiccups": {see: func(now time.Duration) Facts {
			return Facts{Harms: now%(40*s) < s}
		}},
		"failures": {func(now time.Duration) Facts { return Facts{Harms: now%(3*s) < s} },
			fleeTime, fleeTime + fleePause},
		"unfit": {func(time.Duration) Facts { return Facts{Unfit: true} }, fleePause, fleePause},
		"unfit, with a queued call": {
			func(time.Duration) Facts { return Facts{Unfit: true, Deadline: 3 * s} }, s, s},
	} {
		do, at, _ := playFlight(t, func(now, _ time.Duration) Facts { return c.see(now) })
		if c.to == 0 && do != Wait || c.to != 0 && (do != Cancel || at < c.from || at > c.to) {
			t.Errorf("%s: %v at %v", name, do, at)
		}
	}
}

func TestPauseOfASickNodeEndsBeforeAQueuedDeadline(t *testing.T) {
	_, _, longest := playFlight(t, func(_, pausedAt time.Duration) Facts {
		return Facts{Deadline: pausedAt + 1500*time.Millisecond}
	})
	if longest != 500*time.Millisecond {
		t.Errorf("the longest pause took %v, want a third of the call's time", longest)
	}
}

func TestPauseOfASickNodeWaitsForSlowWrites(t *testing.T) {
	do, at, _ := playFlight(t, func(now, pausedAt time.Duration) Facts {
		return Facts{Idle: true, Quiet: now-pausedAt >= 2*time.Second, Deadline: time.Second}
	})
	if do != Pass || at != 2*time.Second {
		t.Errorf("%v at %v, want a hand-over in the first pause", do, at)
	}
}
