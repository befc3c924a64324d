package gossip

import (
	"strings"
	"testing"

	"github.com/ringfence/ringfence/ring"
)

// named configures a member of cluster c, or a new node if c is 0.
func named(name string, c byte) func(*Config) {
	return func(cfg *Config) { cfg.Meta.ClusterName, cfg.Meta.Cluster = name, ring.ClusterID{c} }
}

func TestNameAndExpectFollowTheOtherMetadata(t *testing.T) {
	m := Meta{ClusterName: strings.Repeat("n", maxClusterName), Expect: 3,
		Listen: strings.Repeat("l", 255)}
	b, err := m.encode()
	if err != nil {
		t.Fatal(err)
	}
	if got, err := decodeMeta(b); err != nil || got != m {
		t.Errorf("%+v, %v", got, err)
	}

	head, err := decodeMeta(b[:len(b)-maxClusterName-2])
	if err != nil || head != (Meta{Listen: m.Listen}) {
		t.Errorf("without them: %+v, %v", head, err)
	}
}

func TestClusterNamesAreChecked(t *testing.T) {
	for name, isValid := range map[string]bool{"": true, "My_shop-2.eu": true, "a b": false,
		"$(POD_NAMESPACE)": false, "é": false, strings.Repeat("n", 64): false} {
		if err := CheckClusterName(name); (err == nil) != isValid {
			t.Errorf("%q: %v", name, err)
		}
	}
}

func TestSeedVouchesOnlyForItsOwnCluster(t *testing.T) {
	dialed := start(t, 1, nil)
	start(t, 2, cluster(1), dialed.Addr())
	see(t, dialed, "the cluster that dials it", has(1, 2))

	g := start(t, 3, named("shop", 0), dialed.Addr())
	see(t, g, "the answer", func(View) bool { return len(g.Seeds()) == 1 })
	if s := g.Seeds()[0]; s.Node.ID != 1 || len(s.Members) > 0 {
		t.Errorf("the answer is %+v", s)
	}
	if !has(1, 2)(dialed.View()) || !has(3)(g.View()) {
		t.Errorf("the seed sees %v, the new node %v", ids(dialed.View()), ids(g.View()))
	}

	dialed.SetCluster(ring.ClusterID{1})
	see(t, g, "the seed's cluster", func(View) bool {
		s := g.Seeds()
		return len(s) == 1 && len(s[0].Members) == 2
	})
	g.SetCluster(ring.ClusterID{1})
	see(t, g, "the members without its name", has(1, 2, 3))
}

func TestSeedMayAdvertiseAnotherAddress(t *testing.T) {
	r := stateReader{sender: 2, nodes: []Member{{ID: 1, Gossip: "a:1"}, {ID: 2, Gossip: "b:1"}}}
	if s, err := r.seed("a:1"); err != nil || s.Node.ID != 2 {
		t.Errorf("%+v, %v", s, err)
	}

	r.sender = 0
	if s, err := r.seed("a:1"); err != nil || s.Node.ID != 1 {
		t.Errorf("without a sender: %+v, %v", s, err)
	}
}
