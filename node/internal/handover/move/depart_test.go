package move

import (
	"testing"
	"time"
)

// drive steps a move with the facts that see returns, until it ends or until the time is over.
func drive(m *Move, until time.Duration, see func(now time.Duration) Facts,
	after func(now time.Duration)) (last Action, now time.Duration) {
	for now < until {
		f := see(now)
		f.Able = true
		do, again := m.Step(now, f)
		if do == Pass || do == Cancel || do == Drop {
			return do, now
		}
		after(now)
		m.NextGrace(now)
		now = again
	}
	return Wait, now
}

func seeNothing(time.Duration) Facts { return Facts{} }

func TestADepartingNodePausesSlowCallsAfterTheTrial(t *testing.T) {
	for _, m := range []Move{Stop(0, drainTimeout), Begin(0).Spare(drainTimeout)} {
		m = m.Depart()
		drive(&m, drainTimeout, seeNothing, func(now time.Duration) {
			if m.PausesSlowCalls() != (now >= trialTime) {
				t.Fatalf("stop %v, at %v: paused is %v", m.stop, now, m.PausesSlowCalls())
			}
		})
	}
}

func TestAStopLetsImpatientCallsRun(t *testing.T) {
	const s = time.Second
	m := Stop(0, drainTimeout).Depart()
	m.Step(0, Facts{Able: true, Oldest: 10 * s})
	if early, late := m.Due(11*s), m.Due(16*s); early != 23*s || late != 18*s {
		t.Errorf("calls run if their deadlines are before %v and %v", early, late)
	}
}

func TestALeaveCancelsOnlyForAnEndlessEvent(t *testing.T) {
	for oldest, want := range map[time.Duration]Action{20 * time.Second: Wait, time.Hour: Cancel} {
		m := Begin(0).Spare(drainTimeout).Insist().Depart()
		see := func(now time.Duration) Facts { return Facts{Oldest: min(now, oldest)} }
		do, at := drive(&m, 5*time.Minute, see, func(time.Duration) {})
		if do != want || do == Cancel && at != 2*drainTimeout {
			t.Errorf("events of %v: %v at %v", oldest, do, at)
		}
	}
}

func TestOldWorkIsCutOnceNothingElseKeepsTheShard(t *testing.T) {
	const s = time.Second
	for youngUntil, want := range map[time.Duration]time.Duration{
		0: 30 * s, 44 * s: 44 * s, time.Hour: 0,
	} {
		m := Begin(0).Spare(drainTimeout)
		var cut time.Duration
		see := func(now time.Duration) Facts { return Facts{Old: true, Young: now < youngUntil} }
		drive(&m, 5*time.Minute, see, func(now time.Duration) {
			if cut == 0 && m.graced && now >= m.grace.Deadline(0) {
				cut = now
			}
		})
		if cut != want {
			t.Errorf("young work until %v: old work is cut at %v, want %v", youngUntil, cut, want)
		}
	}
}
