package node

import (
	"testing"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/gossip"
)

func TestUpgradeFinishesOnlyWhenNoMemberCanGoBack(t *testing.T) {
	cluster := ring.ClusterID{1}
	self := ring.Member{ID: 1, Addr: "a:1", Boot: 1}
	members := []ring.Member{self, {ID: 2, Addr: "b:1", Boot: 1}, {ID: 3, Addr: "c:1", Boot: 1}}
	r, err := ring.First(cluster, members, 4, 3)
	if err != nil {
		t.Fatal(err)
	}

	with := func(format, floor ring.Format) func(ring.NodeID) gossip.Member {
		return func(id ring.NodeID) gossip.Member {
			meta := gossip.Meta{Cluster: cluster, Formats: format, Floor: floor}
			return gossip.Member{ID: id, Meta: meta}
		}
	}
	previous := with(ring.Format070, ring.Format070)
	upgraded := with(ownFormat, ring.Format070)
	raised := with(ownFormat, ownFormat)

	for name, c := range map[string]struct {
		others []gossip.Member
		boot   ring.BootID
		want   bool
	}{
		"all are upgraded":          {[]gossip.Member{upgraded(2), upgraded(3)}, 1, true},
		"one is not":                {[]gossip.Member{upgraded(2), previous(3)}, 1, false},
		"one is down":               {[]gossip.Member{upgraded(2)}, 1, false},
		"the ring is from disk":     {[]gossip.Member{upgraded(2), upgraded(3)}, 2, false},
		"one has seen the end":      {[]gossip.Member{raised(2)}, 2, true},
		"a stranger claims the end": {[]gossip.Member{upgraded(2), raised(4)}, 1, false},
	} {
		self.Boot = c.boot
		if got := isUpgradeFinished(self, r, append(c.others, upgraded(1))); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestNothingAtTheFloorWaitsForMembers(t *testing.T) {
	if err := new(known).checkFormat(ring.Format070); err != nil {
		t.Error(err)
	}
}
