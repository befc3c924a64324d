package ops

import (
	"slices"
	"testing"
)

func TestClassIsResumedOnlyIfNoShardHoldsIt(t *testing.T) {
	var sum *Holds
	for _, h := range []*Holds{{Objects: 1}, {Shards: 1, Resumed: []string{"A", "B"}}, nil,
		{Shards: 2, Resumed: []string{"B", "C"}}, {Objects: 1}} {
		sum = MergeHolds(sum, h)
	}
	if sum.Shards != 3 || sum.Objects != 2 || !slices.Equal(sum.Resumed, []string{"B"}) {
		t.Errorf("got %+v", sum)
	}
}
