package actor_test

import (
	"context"
	"strings"
	"testing"

	. "github.com/ringfence/ringfence/actor"
)

func TestStateVersionIsPositive(t *testing.T) {
	upgrade := func(context.Context, *State, int) error { return nil }
	for _, n := range []int{0, -1, 1 << 31} {
		if err := define("Good", newGood, StateVersion(n, upgrade)).Err(); err == nil ||
			!strings.Contains(err.Error(), "StateVersion(") {
			t.Errorf("%d: %v", n, err)
		}
	}
	c := define("Good", newGood, StateVersion(3, nil))
	if c.Err() != nil || c.StateVersion() != 3 || c.Options().StateVersion != 3 {
		t.Errorf("%v, version %d", c.Err(), c.StateVersion())
	}
	if err := c.Upgrade(t.Context(), nil, 2); err != nil {
		t.Errorf("without a function: %v", err)
	}
	if v := define("Good", newGood).StateVersion(); v != 0 {
		t.Errorf("without the option: %d", v)
	}
}
