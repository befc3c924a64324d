package move

import (
	"slices"
	"testing"
	"time"
)

func TestLateWorkExtendsAGraceOnlyOnce(t *testing.T) {
	for began, want := range map[time.Duration]time.Duration{-100: 30, 25: 30, 28: 33, 34: 35, 99: 35} {
		if got := (Grace{end: graceTime}).Deadline(began * time.Second); got != want*time.Second {
			t.Errorf("work from second %d counts until %v", began, got)
		}
	}
}

func TestAGraceIsRenewedUnlessTheNodeStops(t *testing.T) {
	for m, want := range map[Move][]int{Begin(0): {30, 67, 104}, Stop(0, time.Minute): {59}} {
		var ends []int
		for now := range time.Duration(100) {
			if g, begins := m.NextGrace(now * time.Second); begins {
				ends = append(ends, int(g.End().Seconds()))
			}
		}
		if !slices.Equal(ends, want) {
			t.Errorf("the graces end at %v, want %v", ends, want)
		}
	}
}
