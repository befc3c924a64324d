package health

import (
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/node/ops"
)

func TestSlowNodeIsNamedOnceWithItsCause(t *testing.T) {
	for text, s := range map[string]ops.SlowNode{
		"network of node c is slow: a round trip takes 2s": {Network: true, Far: true},
		"disk of node c is slow: an fsync takes 1s":        {Disk: true},
		"disk of node c was slow":                          {Disk: true, Recovering: true},
		"round trips of node c take up to 2s":              {Far: true},
	} {
		f := cluster("abc")
		s.Node, s.RoundTrip, s.Fsync = "c", 2*time.Second, time.Second
		f.Checkups[0].Slow, f.Checkups[1].Slow = []ops.SlowNode{s}, []ops.SlowNode{s}
		if s.Far { // it misses every timeout, but is not down
			f.Status.Nodes[2].State, f.Checkups[2].Failure = "suspect", "timeout"
			f.Checkups[0].Unreached = []string{"c"}
		}
		if got := only(t, f); !strings.Contains(got.Problem, text) {
			t.Errorf("%q, want %q", got.Problem, text)
		}
	}
}

func TestSlowObserverTellsLateFromDead(t *testing.T) {
	f := cluster("abc")
	f.Status.Unowned, f.Status.Nodes[1].State, f.Status.Nodes[2].State = 64, "suspect", "suspect"
	f.Checkups[0].Slow = []ops.SlowNode{{Node: "a", Network: true, Hears: []string{"b", "c"}}}
	only(t, f)
	f.Checkups[0].Slow[0].Hears = []string{"b"}
	if all := Diagnose(f).Findings; len(all) != 3 || strings.Join(all[1].Nodes, "") != "c" {
		t.Errorf("want no-majority, node-down of c and slow-network: %+v", all)
	}
}
