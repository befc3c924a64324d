package admin

import (
	"testing"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica/group"
)

// The ring wants one voter in each zone. The figure follows what the leaders really have.
func TestToleratesZones(t *testing.T) {
	r, err := ring.First(ring.ClusterID{1}, []ring.Member{{ID: 1, Addr: "a:1"},
		{ID: 2, Addr: "b:1"}, {ID: 3, Addr: "c:1"}}, 6, 3)
	if err != nil {
		t.Fatal(err)
	}
	type ids = []ring.ReplicaID
	for _, c := range []struct {
		name           string
		zones          [3]string
		voters, active ids // of the system shard
		spare, want    int
	}{
		{"three zones", [3]string{"a", "b", "c"}, ids{1, 2, 3}, ids{1, 2, 3}, 1, 1},
		{"two zones", [3]string{"a", "b", "b"}, ids{1, 2, 3}, ids{1, 2, 3}, 1, 0},
		{"no zones", [3]string{}, ids{1, 2, 3}, ids{1, 2, 3}, 1, 0},
		{"a voter is silent", [3]string{"a", "b", "c"}, ids{1, 2, 3}, ids{1, 2}, 0, 0},
		{"a voter is unknown", [3]string{"a", "b", "c"}, ids{1, 2, 99}, ids{1, 2, 99}, 1, 0},
	} {
		answers := make([]selfStatus, 3)
		for i, zone := range c.zones {
			answers[i].State, answers[i].Zone = "up", zone
		}
		answers[0].Groups = &groupsLed{Voters: []liveVoters{
			liveVotersOf(r, group.Facts{Voters: c.voters, Active: c.active, Spare: c.spare})}}
		if got := toleratesZones(r, answers, 1); got != c.want {
			t.Errorf("%s: %d, want %d", c.name, got, c.want)
		}
	}
}
