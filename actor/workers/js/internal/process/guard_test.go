package process

import (
	"testing"
	"time"
)

func TestGuardJudgesWhatAChildDoesBetweenOrders(t *testing.T) {
	const ms = time.Millisecond
	type round struct {
		cpu, worked time.Duration
		growth      int
	}
	for name, c := range map[string]struct {
		first, later round
		want         error
	}{
		"idle":                    {},
		"always at work":          {later: round{102 * ms, 100 * ms, 1 << 20}},
		"short steps":             {later: round{12 * ms, 10 * ms, 0}},
		"one collection":          {first: round{900 * ms, 0, 0}},
		"the scavenger":           {later: round{ms, 0, 0}},
		"a loop":                  {later: round{100 * ms, 0, 0}, want: errRestless},
		"a loop, and short steps": {later: round{100 * ms, 10 * ms, 0}, want: errRestless},
		"a loop after a long step": {first: round{0, time.Hour, 0}, later: round{100 * ms, 0, 0},
			want: errRestless},
		"slow growth": {later: round{ms, 0, 1 << 20}, want: errRestless},
	} {
		now := sample{size: 10 << 20}
		judged := conduct{last: now}
		var err error
		for r, i := c.first, 0; i < 1000 && err == nil; r, i = c.later, i+1 {
			now = sample{now.at + patrolEvery, now.cpu + r.cpu, now.worked + r.worked,
				now.size + r.growth, 0}
			err = judged.judge(now)
		}
		if err != c.want {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}
