package move

import (
	"fmt"
	"testing"
	"time"
)

// pauseInVain drives a move whose shard pauses at each Drain and never gets quiet. It calls resumed
// at the end of each pause.
func pauseInVain(m Move, f Facts, end time.Duration, resumed func(m *Move, from, to time.Duration)) {
	for now, since := time.Duration(0), time.Duration(0); now < end; {
		do, again := m.Step(now, f)
		switch do {
		case Drain:
			m.NextGrace(now)
			f.Paused, since, again = true, now, now
		case Resume:
			m.NextGrace(now)
			f.Paused = false
			resumed(&m, since, now)
		}
		now = again
	}
}

func TestPausesDoubleAndRestsAreFourTimesAsLong(t *testing.T) {
	for maxPause, want := range map[time.Duration]string{
		4 * time.Second:  " 0s+250ms 1.25s+250ms 2.5s+500ms 5s+1s 10s+4s 30s+4s",
		3 * time.Second:  " 0s+250ms 1.25s+250ms 2.5s+500ms 5s+1s 10s+3s 25s+3s",
		20 * time.Second: " 0s+250ms 1.25s+250ms 2.5s+500ms 5s+1s 10s+8s",
	} {
		got := ""
		pauseInVain(Begin(0).UpTo(maxPause), Facts{Able: true}, 40*time.Second,
			func(_ *Move, from, to time.Duration) { got += fmt.Sprintf(" %v+%v", from, to-from) })
		if got != want {
			t.Errorf("up to %v:%s, want%s", maxPause, got, want)
		}
	}
}

func TestStreamsGetOneLongPauseAfterEachGrace(t *testing.T) {
	var long []int
	pauseInVain(Begin(0).UpTo(4*time.Second), Facts{Able: true, Lingers: true}, 90*time.Second,
		func(m *Move, from, to time.Duration) {
			if to-from == Pause {
				return
			}
			long = append(long, int(from.Seconds()))
			if m.grace.Deadline(to) < m.next {
				t.Errorf("streams are cut off in the rest after %v", to)
			}
		})
	if fmt.Sprint(long) != "[35 75]" {
		t.Errorf("long pauses begin at %v, want 35 and 75", long)
	}
}

func TestAnEventFromBeforeARestStaysLong(t *testing.T) {
	m := Begin(0).UpTo(4 * time.Second)
	m.Step(0, Facts{Able: true})
	_, now := m.Step(time.Minute, Facts{Able: true, Paused: true})
	_, now = m.Step(now, Facts{Able: true, Paused: true})
	for seen := 1; seen < 100; seen++ {
		_, now = m.Step(now, Facts{Able: true})
		if want := min(max(1, seen-1), 40); m.Calls() != want {
			t.Fatalf("drain %d has Calls %d, want %d", seen, m.Calls(), want)
		}
	}
}

func TestWaitingForANodeDoesNotLengthenThePause(t *testing.T) {
	m := Begin(0).UpTo(4 * time.Second)
	m.Step(0, Facts{Hope: true})
	if _, end := m.Step(time.Minute, Facts{Able: true, Paused: true}); end != time.Minute+Pause {
		t.Errorf("the first pause lasts %v", end-time.Minute)
	}
}

func TestAnInsistingMoveIsDroppedOnlyWithoutANode(t *testing.T) {
	m := Begin(0).Insist()
	if do, _ := m.Step(time.Hour, Facts{Able: true}); do != Drain {
		t.Errorf("with a node: %v", do)
	}
	if do, _ := m.Step(time.Hour+Patience, Facts{Hope: true}); do != Drop {
		t.Errorf("without a node: %v", do)
	}
}
