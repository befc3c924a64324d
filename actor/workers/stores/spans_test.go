package stores

import (
	"math/rand/v2"
	"testing"
)

func TestSpansNeverLoseATime(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		var s spans
		var added []int64
		for range 30 {
			added = append(added, random.Int64N(40*spanGap))
			s = s.add(added[len(added)-1])
			for _, at := range added {
				if !s.contains(at) || len(s) > maxSpans {
					t.Fatalf("after %v, %v lacks %d or is too long", added, s, at)
				}
			}
		}
	}
}

func TestWrongClocksDoNotCoverThePresent(t *testing.T) {
	const hour = 60 * spanGap
	var s spans
	for year := range int64(2 * maxSpans) {
		s = s.add((year + 1) * 8760 * hour)
	}
	for now := int64(hour); now < 100*hour; now += hour {
		if s = s.add(now); s.contains(now + 1) {
			t.Fatalf("%v covers the time after %d", s, now)
		}
	}
}
