package bootstrap

import (
	"testing"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/gossip"
)

// seedOf returns the answer of a cluster whose members have these names.
func seedOf(cluster byte, names ...string) (s gossip.Seed) {
	for i, name := range names {
		s.Members = append(s.Members, gossip.Member{ID: ring.NodeID(10*int(cluster) + i),
			Meta: gossip.Meta{Cluster: ring.ClusterID{cluster}, ClusterName: name}})
	}
	s.Node = s.Members[0]
	return s
}

func TestNamedNodeChoosesItsCluster(t *testing.T) {
	const none, refused = 0, 255
	type seeds = []gossip.Seed
	for what, c := range map[string]struct {
		seeds seeds
		want  byte
	}{
		"no answer":               {nil, none},
		"its name":                {seeds{seedOf(1, "other"), seedOf(2, "shop")}, 2},
		"no name":                 {seeds{seedOf(1, "other"), seedOf(2, "")}, 2},
		"its name before none":    {seeds{seedOf(1, ""), seedOf(2, "", "shop")}, 2},
		"a changing name":         {seeds{seedOf(1, "other", "shop")}, 1},
		"half of another name":    {seeds{seedOf(1, "", "other")}, none},
		"one seed knows the name": {seeds{seedOf(1, "", "other"), seedOf(1, "", "")}, none},
		"two without a name":      {seeds{seedOf(1, ""), seedOf(2, "")}, refused},
		"two with its name":       {seeds{seedOf(1, "shop"), seedOf(2, "shop")}, refused},
	} {
		chosen := chooseCluster("shop", nil, c.seeds)
		got := byte(none)
		if chosen.check() != nil {
			got = refused
		} else if len(chosen.members) > 0 {
			got = chosen.members[0].Meta.Cluster[0]
		}
		if got != c.want {
			t.Errorf("%s: chose %d, want %d", what, got, c.want)
		}
	}
}
