package alarm

import (
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/ringfence/ringfence/actor"
)

func TestBacklogHidesNoOtherGroup(t *testing.T) {
	for _, other := range []actor.ID{{Class: "D", Key: "x"}, {Class: "C", Key: "x\x00s"}} {
		m := &alarmModel{t: t, rng: rand.New(rand.NewPCG(1, 1)), a: NewSchedule(scriptLimits),
			index: map[actor.ID]int64{other: 5000}}
		for i := range 100 {
			m.index[scriptID(strconv.Itoa(i))] = int64(1 + i)
		}
		m.a.Open(0, 1, false)
		delivered := map[actor.ID]int64{}
		for m.now = 1000; m.now != 0; { // no delivery ends
			switch s := m.a.Next(m.now); s.Act {
			case Scan:
				m.from, m.limit, m.snapshot = s.From, s.Limit, m.sorted()
				m.scanned()
			case Deliver:
				delivered[s.ID] = m.now
			default:
				m.now = s.Until
			}
			if n := m.a.Pending(); n > scriptLimits.Window {
				t.Fatalf("%d alarms are in memory", n)
			}
		}
		if delivered[other] != 5000 || len(delivered) != scriptLimits.Running+1 {
			t.Errorf("delivered %v; want %q at 5000", delivered, other)
		}
		if b := m.a.Backlogs(6000); len(b) != 1 || b[0].Oldest.Key != "3" || b[0].Late != 5000 {
			t.Errorf("backlogs: %+v", b)
		}
	}
}
