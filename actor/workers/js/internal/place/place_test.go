package place

import (
	"slices"
	"testing"
	"time"
)

func TestLeaks(t *testing.T) {
	type instance struct{ share, stays int }
	for name, c := range map[string]struct {
		ended []instance
		want  int // how many have ended when the object is found, or 0
	}{
		"a leak":                 {slices.Repeat([]instance{{4, 4}}, 5), 4},
		"a quick leak":           {[]instance{{100, 100}, {2, 2}}, 2},
		"a large object":         {slices.Repeat([]instance{{40, 0}}, 5), 0},
		"the builder of a cache": {[]instance{{40, 40}, {9, 1}, {9, 0}}, 0},
	} {
		var leaks Leaks[string]
		h, got := Heap{Limit: 128}, 0
		for i, in := range c.ended {
			leaks.NoteEnd(h, "a", in.share)
			h.Used += in.stays
			if slices.Equal(leaks.Settle(h), []string{"a"}) {
				got = i + 1
			}
		}
		if got != c.want {
			t.Errorf("%s is found after %d instances, want %d", name, got, c.want)
		}
	}
}

func TestGrowthIsWhatAStepKeeps(t *testing.T) {
	for name, c := range map[string]struct{ used, change, collected, want int }{
		"no collection":              {40, 2, 0, 2},
		"the garbage of others":      {23, -6, 8, 2},
		"and no allocation":          {21, -8, 8, 0},
		"its own garbage":            {21, 0, 8, 0},
		"it frees its share":         {19, -2, 2, -2},
		"a cache in the module":      {60, -6, 8, 2},
		"shares that are overstated": {10, 2, 0, 2},
	} {
		h := Heap{Limit: 128, Base: 1, Used: c.used, Shares: 20}
		if got := h.Growth(c.change, c.collected); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestHeap(t *testing.T) {
	type verdict struct {
		full, leaked  bool
		excess, limit int
	}
	for name, c := range map[string]struct {
		used, shares, weight, share int
		want                        verdict
	}{
		"empty":                  {0, 0, 0, 0, verdict{limit: 128}},
		"many objects":           {64, 64, 64, 0, verdict{full: true, limit: 192}},
		"they have grown":        {100, 100, 100, 1, verdict{true, false, 36, 227}},
		"and grown further":      {250, 250, 250, 1, verdict{true, false, 186, 256}},
		"a cache in the module":  {100, 100, 16, 100, verdict{limit: 128}},
		"a leaker":               {127, 127, 16, 127, verdict{true, false, 63, 128}},
		"its neighbour":          {127, 127, 16, 0, verdict{true, false, 63, 255}},
		"the leaker has left":    {127, 0, 0, 0, verdict{leaked: true, limit: 143}},
		"shares of mere garbage": {10, 200, 200, 0, verdict{limit: 138}},
	} {
		h := Heap{Limit: 128, Used: c.used, Shares: c.shares, Weight: c.weight}
		got := verdict{h.IsFull(), h.HasLeaked(), h.Excess(), h.StepLimit(c.share)}
		if got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestBlameGoesToALargeShare(t *testing.T) {
	for want, shares := range map[int][]int{-1: {9, 20, 20}, 0: {70, 90}, 2: {1, 40, 80}} {
		if got := (Heap{Limit: 128}).Blame(shares); got != want {
			t.Errorf("%v: got %d, want %d", shares, got, want)
		}
	}
}

func TestWidthFollowsCPUsAndBudget(t *testing.T) {
	for _, c := range []struct{ cpus, budget, limit, want int }{
		{1, 256, 128, 1}, {2, 64 << 10, 128, 2}, {8, 256, 128, 8}, {64, 256, 128, 8},
		{16, 2048, 128, 8}, {16, 3072, 128, 12}, {16, 4096, 128, 16}, {16, 4096, 512, 8},
		{96, 64 << 10, 128, 96},
	} {
		if got := ChooseWidth(c.cpus, c.budget, c.limit); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

func TestChoose(t *testing.T) {
	full, busy := Candidate{Full: true}, Candidate{Busy: true, Users: 2}
	for _, c := range []struct {
		all     []Candidate
		hasRoom bool
		want    int
	}{
		{nil, false, -1},
		{[]Candidate{full, busy, {}}, true, 2},
		{[]Candidate{full, busy}, true, -1},
		{[]Candidate{full, busy}, false, 1},
		{[]Candidate{busy, {Busy: true}, {}}, true, 1},
	} {
		if got := Choose(c.all, 2, c.hasRoom); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

func TestOnlyFrequentLongStepsAreSlow(t *testing.T) {
	for pause, want := range map[time.Duration]bool{time.Second: true, time.Minute: false} {
		p, slow := Pace{}, false
		for i := range time.Duration(10) {
			slow = p.AddStep(i*pause, 200*time.Millisecond) || slow
		}
		if slow != want {
			t.Errorf("with a pause of %v, slow is %v", pause, slow)
		}
	}
}

func TestSuspectsAreBoundedAndExpire(t *testing.T) {
	s := Suspects[string]{}
	got := [...]bool{s.Add("a", 0, 10, 1), s.Add("b", 1, 10, 1), s.Add("a", 5, 10, 1),
		s.Has("a", 14), s.Has("a", 15), s.Add("b", 15, 10, 1)}
	if got != [...]bool{true, false, true, true, false, true} {
		t.Errorf("got %v", got)
	}
}
