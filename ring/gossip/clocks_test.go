package gossip

import (
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring"
)

func TestOnlyAClockFarFromTheMedianIsFar(t *testing.T) {
	const year = 365 * 24 * time.Hour
	for far, cases := range map[bool][][]time.Duration{
		false: {{}, {0, year}, {-year, year}, {0, 0, -year}, {farClock / 2, farClock / 2}},
		true:  {{-year, -year}, {year, year}, {-year}, {year}, {0, -year, -year}},
	} {
		for _, others := range cases {
			g := &Gossip{members: map[ring.NodeID]Member{}, clocks: map[ring.NodeID]reading{}}
			for i, ahead := range others {
				id := ring.NodeID(i + 1)
				g.members[id] = Member{}
				g.noteClock(encodeClock(id, time.Now().Add(ahead)))
			}
			g.noteClock(encodeClock(99, time.Time{})) // a stranger
			g.noteClock(nil)                          // no time
			if g.ClockIsFar() != far {
				t.Errorf("the others are ahead by %v: want far to be %t", others, far)
			}
		}
	}
}

func TestClocksTravelWithGossip(t *testing.T) {
	a := start(t, 1, nil)
	start(t, 2, nil, a.Addr())
	see(t, a, "two members", has(1, 2))
	a.noteClock(encodeClock(2, time.Now().Add(time.Hour)))
	see(t, a, "the corrected clock", func(v View) bool { return has(1, 2)(v) && !a.ClockIsFar() })
}
