package move

import (
	"fmt"
	"testing"
	"time"
)

const drainTimeout = 25 * time.Second

func TestYoungWorkIsNeverCut(t *testing.T) {
	for _, young := range []time.Duration{time.Second, drainTimeout, 5 * time.Minute} {
		m := Begin(time.Hour).Spare(young)
		g, _ := m.NextGrace(time.Hour)
		for began := time.Hour - young; began < 2*time.Hour; began += 700 * time.Millisecond {
			if age := g.Deadline(began) - began; age < young || age > young+period(young) {
				t.Fatalf("sparing %v, work from %v is cut after %v", young, began, age)
			}
		}
	}
}

func TestReopenedStreamsEndTogether(t *testing.T) {
	m := Begin(0).Spare(drainTimeout)
	g, _ := m.NextGrace(0)
	early, late := g.Deadline(0), g.Deadline(20*time.Second)
	if reopened := g.Deadline(early + 3*time.Second); early != graceTime || reopened != late {
		t.Errorf("streams end at %v, %v and %v", early, late, reopened)
	}
}

// listPartialPauses drives a move for four minutes, on a shard that is never without long work.
func listPartialPauses(see func(now, pausedAt time.Duration) Facts) (all string) {
	m := Begin(0).UpTo(4 * time.Second).Spare(drainTimeout)
	for now, since := time.Duration(0), time.Duration(0); now < 4*time.Minute; {
		was := m.PausesSlowCalls()
		if !was {
			since = now
		}
		f := see(now, since)
		f.Able = !f.Hope
		_, again := m.Step(now, f)
		m.NextGrace(now)
		if was && !m.PausesSlowCalls() {
			all += fmt.Sprintf(" %v+%v", since, now-since)
		}
		now = again
	}
	return all
}

func TestPartialPausesEndBeforeTheyHarm(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		see  func(now, pausedAt time.Duration) Facts
		want string
	}{
		"streams": {func(_, _ time.Duration) Facts { return Facts{} }, " 34s+27s 3m4s+27s"},
		"a call needs its time": {func(_, at time.Duration) Facts {
			return Facts{Oldest: 18 * s, Deadline: at + 30*s}
		}, " 34s+10s 1m34s+10s 2m34s+10s 3m34s+10s"},
		"an endless event": {func(now, _ time.Duration) Facts { return Facts{Oldest: now} }, ""},
		"the next owner is gone": {func(now, _ time.Duration) Facts {
			return Facts{Hope: now >= 40*s}
		}, " 34s+6s"},
	} {
		if got := listPartialPauses(c.see); got != c.want {
			t.Errorf("%s:%s, want%s", name, got, c.want)
		}
	}
}

func TestPausesDoNotGrowForEventsThatOutlastThem(t *testing.T) {
	m := Begin(0).UpTo(4 * time.Second).Spare(drainTimeout)
	pauseInVain(m, Facts{Able: true, Oldest: 5 * time.Second}, 3*time.Minute,
		func(_ *Move, from, to time.Duration) {
			if to-from > slowTime {
				t.Errorf("all calls wait from %v to %v", from, to)
			}
		})
}
