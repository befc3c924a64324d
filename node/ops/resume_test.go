package ops

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"
)

// holdlessNode responds without the fields of 0.3.0.
type holdlessNode struct{}

func (holdlessNode) Request(context.Context, string, string, []byte) ([]byte, error) {
	return []byte("{}"), nil
}

func TestHeldImportNeedsMembersThatKnowHolds(t *testing.T) {
	lines := func(func(Line, error) bool) { t.Error("the import has begun") }
	_, err := At(holdlessNode{}, "a").Import(t.Context(), lines,
		ImportOptions{HoldSince: time.Now()})
	if !errors.Is(err, errNoHolds) {
		t.Errorf("got %v", err)
	}
}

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

// heldShard responds to resume with the given JSON.
type heldShard string

func (s heldShard) Request(context.Context, string, string, []byte) ([]byte, error) {
	return []byte(s), nil
}

func TestResumeSaysThatAnOldOwnerReleasesCopies(t *testing.T) {
	for _, c := range []struct {
		owner heldShard
		scope string
		want  bool
	}{
		{`{"held":true}`, "", true},
		{`{"held":true}`, "Order", true},
		{`{"held":true}`, "Order/17", false},
		{`{"held":false}`, "", false},
		{`{"held":true,"keeps_copies":true}`, "", false},
	} {
		r, err := At(c.owner, "a").Resume(t.Context(), ResumeRequest{Scope: c.scope}, nil)
		if err != nil || r.IncludesCopies != c.want {
			t.Errorf("%+v: %+v, %v", c, r, err)
		}
	}
}
