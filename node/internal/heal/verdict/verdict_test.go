package verdict

import (
	"slices"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring"
)

func TestOnlyASoundMajorityOfOthersAllowsARebuild(t *testing.T) {
	for _, c := range []struct {
		name            string
		nodes, replicas int
		sound           []ring.NodeID
		want            bool
	}{
		{"the only node", 1, 1, []ring.NodeID{1}, false},
		{"two nodes", 2, 3, []ring.NodeID{1, 2}, false},
		{"three nodes", 3, 3, []ring.NodeID{2, 3}, true},
		{"a second one is damaged", 3, 3, []ring.NodeID{1, 3}, false},
		{"one replica of each shard", 3, 1, []ring.NodeID{2, 3}, false},
		{"five replicas, and a second one is damaged", 5, 5, []ring.NodeID{2, 3, 4}, true},
		{"three replicas, and a second of five is damaged", 5, 3, []ring.NodeID{2, 3, 4}, false},
	} {
		var members []ring.Member
		for i := range c.nodes {
			members = append(members, ring.Member{ID: ring.NodeID(i + 1), Addr: "a:1", Boot: 1})
		}
		r, err := ring.First(ring.ClusterID{1}, members, 64, c.replicas)
		if err != nil {
			t.Fatal(err)
		}

		isSound := func(rep ring.Replica) *Sound {
			if slices.Contains(c.sound, rep.Node) {
				return &Sound{}
			}
			return nil
		}
		if got := HasSoundMajority(r, 1, isSound); got != c.want {
			t.Errorf("%s: got %v", c.name, got)
		}
		if HasSoundMajority(r, 99, isSound) {
			t.Errorf("%s: a node that is no member may rebuild", c.name)
		}
	}
}

func TestVotersOfTheGroupCountBeforeThoseOfTheRing(t *testing.T) {
	a := ring.Assignment{Replicas: []ring.Replica{{Node: 1, ID: 1, Role: ring.Voter},
		{Node: 2, ID: 2, Role: ring.Voter}, {Node: 3, ID: 3, Role: ring.Voter}}}
	for _, c := range []struct {
		applied Sound
		want    bool
	}{
		{Sound{Voters: []ring.ReplicaID{1, 2, 3}}, true},
		{Sound{Voters: []ring.ReplicaID{1, 2}}, false},
		{Sound{Voters: []ring.ReplicaID{1, 2, 3}, IsJoint: true}, false},
	} {
		if got := canSpare(a, 1, func(ring.Replica) *Sound { return &c.applied }); got != c.want {
			t.Errorf("%+v: got %v", c.applied, got)
		}
	}
}

func TestOnlyRecentRebuildsWearADiskOut(t *testing.T) {
	now := time.Unix(1e9, 0)
	hourAgo, monthAgo, nextYear := now.Add(-time.Hour), now.AddDate(0, -1, 0), now.AddDate(1, 0, 0)
	if !IsWornOut([]time.Time{hourAgo, hourAgo, now}, now) {
		t.Error("three rebuilds in an hour allow a fourth")
	}
	if IsWornOut([]time.Time{monthAgo, nextYear, hourAgo, now}, now) {
		t.Error("rebuilds count that are far from now")
	}
}
