package admin

import (
	"reflect"
	"testing"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
)

// TestStatusJudgesByLiveVoters: the ring says that a node may fail; what the groups' leaders say
// holds.
func TestStatusJudgesByLiveVoters(t *testing.T) {
	up, dead := ops.NodeStatus{State: "up"}, ops.NodeStatus{State: "dead"}
	leads := func(system bool, spare int, shards ...ring.ShardID) *groupsLed {
		return &groupsLed{Shards: shards, System: system, Spare: spare}
	}
	for _, c := range []struct {
		name      string
		nodes     []ops.NodeStatus
		groups    []*groupsLed
		tolerates int
		unowned   []int
	}{
		{"all is well", []ops.NodeStatus{up, up}, []*groupsLed{leads(true, 1, 0, 2),
			leads(false, 1, 1)}, 1, nil},
		{"one shard has lost a voter", []ops.NodeStatus{up, up}, []*groupsLed{leads(true, 1, 0, 2),
			leads(false, 0, 1)}, 0, nil},
		{"a shard has no owner", []ops.NodeStatus{up, up}, []*groupsLed{leads(true, 1, 0),
			leads(false, 1, 1)}, 0, []int{2}},
		{"the system shard has none", []ops.NodeStatus{up, up}, []*groupsLed{leads(false, 1, 0, 2),
			leads(false, 1, 1)}, 0, nil},
		{"a dead node says nothing", []ops.NodeStatus{dead, up},
			[]*groupsLed{nil, leads(true, 1, 0, 1, 2)}, 1, nil},
	} {
		s := ops.Status{Shards: 3, Tolerates: 1, Nodes: c.nodes}
		judge(&s, c.groups)
		if s.Tolerates != c.tolerates || !reflect.DeepEqual(s.UnownedShards, c.unowned) ||
			s.Unowned != len(c.unowned) {
			t.Errorf("%s: tolerates %d, without owners %v; want %d and %v", c.name, s.Tolerates,
				s.UnownedShards, c.tolerates, c.unowned)
		}
	}
}
