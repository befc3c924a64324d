package catchup

import (
	"testing"
	"time"
)

const (
	mib, gib = 1 << 20, 1 << 30
	tick     = time.Second / 16
)

// transfer is a model of one snapshot under load. Rates are in bytes a second.
type transfer struct{ size, free, link, writes int64 }

func (m transfer) run(t *testing.T) (slowed bool, err error) {
	var r Receiver
	var b Brake
	left, kept := m.size, int64(0)
	for now := tick; now < 10*time.Hour; now += tick {
		if b.Admit(m.writes/16, false) {
			kept += m.writes / 16
		}
		if kept > m.free {
			t.Fatalf("the disk is full after %v", now)
		}
		if left > 0 {
			left -= m.link / 16
		} else if kept -= m.link / 16; kept <= 0 {
			return slowed, nil
		}
		v := r.Judge(Sample{Now: now, Bytes: kept, Progress: m.link / 16, Installed: left <= 0,
			Heard: true, Budget: Budget{m.free - kept, kept, 1}.Allot(kept)})
		if v.GiveUp != nil {
			return slowed, v.GiveUp
		}
		slowed = slowed || v.Slow
		b.Follow(v, tick)
	}
	t.Fatal("the transfer does not end")
	return
}

func TestTransfersEnd(t *testing.T) {
	for name, c := range map[string]struct {
		transfer
		slowed bool
		err    error
	}{
		"room on the disk":       {transfer{10 * gib, 20 * gib, 64 * mib, 10 * mib}, false, nil},
		"little room":            {transfer{10 * gib, gib, 64 * mib, 10 * mib}, true, nil},
		"writes outrun the link": {transfer{gib, 20 * gib, 10 * mib, 50 * mib}, true, nil},
		"no progress":            {transfer{gib, gib, 0, 10 * mib}, false, errStalled},
		"no room":                {transfer{10 * gib, gib, mib, 10 * mib}, true, errNoRoom},
		"more space":             {transfer{10 * gib, 8 * gib, mib, 10 * mib}, true, nil},
		"a nearly full disk":     {transfer{gib, 80 * mib, mib, 10 * mib}, true, errNoRoom},
	} {
		t.Run(name, func(t *testing.T) {
			if slowed, err := c.run(t); slowed != c.slowed || err != c.err {
				t.Errorf("slowed: %v, %v; want %v, %v", slowed, err, c.slowed, c.err)
			}
		})
	}
}

func TestSlowingEnds(t *testing.T) {
	for name, change := range map[string]func(*Sample){
		"the receiver is silent": func(s *Sample) { s.Heard = false },
		"the receiver stalls":    func(s *Sample) { s.Now = stallTime },
		"disk space is freed":    func(s *Sample) { s.Budget *= 2 },
	} {
		r, s := NewReceiver(0), Sample{Bytes: gib + 1, Budget: gib, Heard: true}
		before := r.Judge(s)
		change(&s)
		if !before.Slow || r.Judge(s) != (Verdict{}) {
			t.Errorf("%s: %+v, then %+v", name, before, r.Judge(s))
		}
	}
}

func TestManySmallEntriesSlowWriters(t *testing.T) {
	s := Sample{Bytes: gib, Entries: maxEntries + 1, Budget: 100 * gib, Heard: true}
	if v := new(Receiver).Judge(s); !v.Slow {
		t.Errorf("%+v", v)
	}
}

func TestBusyLogLeavesAQuietOneItsShare(t *testing.T) {
	b := Budget{Free: 11 * gib, Kept: 5 * gib, Logs: 2}
	if busy, quiet := b.Allot(4*gib), b.Allot(gib); busy != 3*gib || quiet != 2*gib {
		t.Errorf("budgets of %d and %d MiB", busy/mib, quiet/mib)
	}
}

func TestSmallBatchesPassTheDebtOfALargeOne(t *testing.T) {
	var b Brake
	b.Follow(Verdict{Slow: true}, tick)
	if !b.Admit(mib, false) || b.Admit(mib, false) {
		t.Fatal("want one large batch to pass")
	}
	passed := 0
	for passed < mib && b.Admit(1024, true) {
		passed += 1024
	}
	if want := minRate / 16 / 2; passed != want {
		t.Errorf("%d bytes passed, want %d", passed, want)
	}
	if !b.Follow(Verdict{}, tick) || !b.Admit(mib, false) || b.Follow(Verdict{}, tick) {
		t.Error("want the release to wake the writers once, and admit them")
	}
}
