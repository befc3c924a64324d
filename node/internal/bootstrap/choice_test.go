package bootstrap

import (
	"fmt"
	"strings"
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

func TestReturningNodeJoinsOnlyWhereItsFlagsPoint(t *testing.T) {
	type seeds = []gossip.Seed
	own, other, forming := seedOf(1, "shop"), seedOf(2, "shop"), seedOf(0, "lab")
	for what, c := range map[string]struct {
		name    string
		members gossip.Seed
		seeds   seeds
		refusal string
	}{
		"its own flags":         {"shop", own, seeds{own}, ""},
		"silent seeds":          {"shop", own, nil, ""},
		"silent members":        {"lab", gossip.Seed{}, nil, ""},
		"no name here":          {"", own, nil, ""},
		"no name there":         {"lab", seedOf(1, "", ""), nil, ""},
		"a changing name":       {"lab", seedOf(1, "shop", "lab"), nil, ""},
		"one reused address":    {"shop", own, seeds{other, own}, ""},
		"a seed that is new":    {"shop", own, seeds{other, forming}, ""},
		"another name":          {"lab", own, nil, "'lab' here and 'shop' there"},
		"another name, by half": {"lab", seedOf(1, "", "shop"), seeds{own}, "'lab' here"},
		"other seeds":           {"shop", own, seeds{other, seedOf(3, "")}, "--join leads to"},
		"other seeds, no names": {"", seedOf(1, ""), seeds{seedOf(2, "")}, "--join leads to"},
	} {
		err := CheckReturn(c.name, ring.ClusterID{1}, c.members.Members, c.seeds)
		if (err == nil) != (c.refusal == "") || !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("%s: got %v, want %q", what, err, c.refusal)
		}
	}
}
