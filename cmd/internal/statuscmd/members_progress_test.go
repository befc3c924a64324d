package statuscmd

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/node/ops"
)

func TestLeaveNamesTheShardsThatItWaitsFor(t *testing.T) {
	for owned, want := range map[int]bool{0: false, 2: true} {
		s := &ops.Status{Nodes: []ops.NodeStatus{{ID: "a", State: "leaving", Owned: owned},
			{ID: "b", State: "up", Owned: 4}}}
		if text := underWay(s, "a"); strings.Contains(text, "shards until running work") != want {
			t.Errorf("with %d shards: %s", owned, text)
		}
	}
}
