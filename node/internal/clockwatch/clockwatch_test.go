package clockwatch

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/ring/gossip"
)

func TestOnlyAClockThatWasAgreedOnOutlastsASplit(t *testing.T) {
	const day, s = 24 * time.Hour, time.Second
	const alone, near = gossip.ClockAlone, gossip.ClockNear
	const split, outvoted = gossip.ClockSplit, gossip.ClockOutvoted
	type step struct {
		wait, ahead time.Duration
		standing    gossip.Standing
		members     int
		want        Verdict
	}
	for name, steps := range map[string][]step{
		"a jump shows at once": {{s, 0, near, 3, Right}, {0, day, outvoted, 3, Wrong},
			{0, 0, near, 3, Right}},
		"the other of two jumps": {{s, 0, near, 2, Right}, {s, 0, split, 2, Right}},
		"this one of two jumps": {{s, 0, near, 2, Right}, {0, -day, split, 2, Wrong},
			{0, 0, split, 2, Right}},
		"a witness dies": {{s, 0, near, 3, Right}, {s, 0, outvoted, 3, Wrong},
			{s, 0, split, 3, Wrong}},
		"it starts into a split": {{0, 0, alone, 3, Unchecked}, {s, 0, split, 3, Wrong}},
		"gossip is blocked":      {{0, 0, alone, 3, Unchecked}, {joinTime + s, 0, alone, 3, Right}},
		"a wrong clock joins a single node": {{0, 0, alone, 1, Right}, {s, day, alone, 1, Right},
			{s, day, split, 2, Right}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var now step
			w := New(func() time.Time { return time.Now().Add(now.ahead) },
				func() (gossip.Standing, int) { return now.standing, now.members })
			for i := range steps {
				now = steps[i]
				time.Sleep(now.wait)
				if w.Judge() != now.want {
					t.Errorf("%s, step %d: verdict %d, want %d", name, i, w.Judge(), now.want)
				}
			}
		})
	}
}
