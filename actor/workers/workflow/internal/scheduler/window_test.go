package scheduler

import "testing"

func TestWindowFollowsTheMemory(t *testing.T) {
	var w Window
	expect := func(what string, n int, l Load, want int) {
		t.Helper()
		if got := w.Grow(n, l); got != want {
			t.Fatalf("%s: got %d places, want %d", what, got, want)
		}
	}

	expect("at first", 0, Load{}, 32)
	expect("not full", MaxWindow, Load{Running: 31}, 32)
	expect("a pass ends", 1, Load{Running: 32, Waiting: 1}, 33)
	expect("time passes", MaxWindow, Load{Running: 33, Waiting: 1}, 66)
	expect("a limit", MaxWindow, Load{Running: 5, Waiting: 1, Cap: 5}, 5)
	expect("memory is short", MaxWindow, Load{Running: 40, Waiting: 1, IsShort: true}, 1)
	expect("no pass ends", MaxWindow, Load{Running: 40, Waiting: 1, IsShort: true, IsStill: true}, 48)
	expect("memory is back", 0, Load{Running: 30, Waiting: 1}, 40)

	since := w.Halvings()
	for range 40 {
		w.Halve(since, Load{Running: 40})
	}
	expect("a break", 0, Load{}, 20)
	for range 19 {
		expect("soon after it", MaxWindow, Load{Running: 20, Waiting: 1}, 20)
	}
	expect("a whole round later", 1, Load{Running: 20, Waiting: 1}, 21)
	expect("long after it", 0, Load{Now: cautionTime}, 32)
}

func TestSharesOfALimitAddUpToNoMoreThanIt(t *testing.T) {
	for limit := 3; limit < 100; limit++ {
		sum := ShareLimit(limit, 22, 64) + 2*ShareLimit(limit, 21, 64)
		if sum > limit || sum < limit-2 {
			t.Errorf("three nodes share the limit %d as %d", limit, sum)
		}
	}
	if got := ShareLimit(1, 1, 64); got != 1 {
		t.Errorf("a node with one shard has %d places, want 1", got)
	}
}
