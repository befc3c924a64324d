package admin

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/ring"
)

func TestRedundancyGoesByTheLeadersAnswers(t *testing.T) {
	r, err := ring.First(ring.ClusterID{1},
		[]ring.Member{{ID: 1, Addr: "a:1"}, {ID: 2, Addr: "b:1"}, {ID: 3, Addr: "c:1"}}, 3, 3)
	if err != nil {
		t.Fatal(err)
	}
	shards := &groupsLed{Shards: []ring.ShardID{0, 1, 2}, Spare: 1}
	system := &groupsLed{System: true, Spare: 1}

	type answers = map[ring.NodeID]*groupsLed
	for name, c := range map[string]struct {
		answers answers
		want    string
	}{
		"healthy":            {answers{1: shards, 2: system, 3: {}}, "<nil>"},
		"an old member":      {answers{1: shards, 2: nil, 3: {}}, "<nil>"},
		"a silent member":    {answers{1: shards, 2: system}, "remove 0000000000000003"},
		"no sequencer":       {answers{1: shards, 2: {}, 3: {}}, "an owner of"},
		"a promotion is due": {answers{1: shards, 2: {System: true}, 3: {}}, "follow their leader"},
	} {
		if got := fmt.Sprint(missingRedundancy(r, c.answers)); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
