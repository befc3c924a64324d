package node

import (
	"testing"

	"github.com/ringfence/ringfence/node/control"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/gossip"
	"github.com/ringfence/ringfence/transport"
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

// newUnraised returns a node that has heard nobody, and has no ring.
func newUnraised(t *testing.T) *Node {
	n, err := New(quietConfig(t, t.TempDir()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = n.Close() })
	n.known.gossip.Store(new(gossip.Gossip))
	return n
}

func TestOnlyTheNewFormatWaitsForMembers(t *testing.T) {
	n := newUnraised(t)
	if err := n.checkFormat(ring.Format070); err != nil {
		t.Error(err)
	}
	if n.checkFormat(ring.Format080) == nil {
		t.Error("the new format passes before the members are known")
	}

	alone := launch(t, quietConfig(t, t.TempDir()))
	<-alone.Serving()
	if err := alone.checkFormat(ring.Format080); err != nil || !alone.engine.IsRaised() {
		t.Errorf("a cluster of this release: %v; raised: %v", err, alone.engine.IsRaised())
	}
}

func TestUnheardProcessGetsNoRaftTrafficUntilTheFloorIsRaised(t *testing.T) {
	n := newUnraised(t)
	accepts := func(p transport.Purpose) bool {
		hello := transport.Hello{Purpose: p, Cluster: ring.ClusterID{1}, Node: 2, Boot: 1}
		return n.known.checkHello(hello) == nil
	}
	if accepts(transport.PurposeRaft) || accepts(transport.PurposeBulk) {
		t.Error("a process of an unknown version may send entries or snapshots")
	}
	if !accepts(transport.PurposeCalls) {
		t.Error("a damaged node, which does not gossip, cannot ask whether it may rebuild")
	}

	if err := n.engine.RaiseFormat(); err != nil {
		t.Fatal(err)
	}
	if !accepts(transport.PurposeRaft) {
		t.Error("Raft still depends on gossip")
	}
}

func TestLastReleaseIsAdmittedOnlyUntilTheFloorIsRaised(t *testing.T) {
	n := newUnraised(t)
	want := func(a control.Admission, code transport.Code) {
		t.Helper()
		err := n.known.checkAdmission(&a)
		if transport.CodeOf(err) != code || (err == nil) != (code == transport.CodeOther) {
			t.Errorf("%+v: got %v, want the code %d", a, err, code)
		}
	}
	unheard, named := control.Admission{}, control.Admission{ClusterName: "shop"}
	upgraded := control.Admission{Format: ownFormat}
	want(unheard, transport.CodeBusy)
	want(named, transport.CodeOther)
	want(upgraded, transport.CodeOther)

	if err := n.engine.RaiseFormat(); err != nil {
		t.Fatal(err)
	}
	want(unheard, transport.CodeMismatch)
	want(named, transport.CodeMismatch)
	want(upgraded, transport.CodeOther)
}
