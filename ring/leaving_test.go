package ring

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestOnlyMembersThatTheRestCanSpareLeaveOnStop(t *testing.T) {
	for what, c := range map[string]struct {
		nodes, replicas int
		dead, unheard   []NodeID
		want            int // how many of the members 1, 2, …, asking in that order, may leave
		refusal         string
	}{
		"three":           {3, 3, nil, nil, 0, "only 2 would stay"},
		"doubled":         {6, 3, nil, nil, 3, "only 2 would stay"},
		"a dead member":   {6, 3, []NodeID{6}, nil, 3, "only 2 would stay"},
		"a new sequencer": {4, 3, nil, []NodeID{3, 4}, 0, "only 1 of the members"},
		"one replica":     {3, 1, nil, nil, 2, "only 0 would stay"},
		"no majority":     {7, 3, []NodeID{2, 3, 4}, nil, 0, "has no majority"},
	} {
		toy := newToy(t, 1, c.nodes, 16, c.replicas)
		for _, id := range c.dead {
			toy.alive[id] = false
		}
		f := toy.facts()
		f.unconfirmed = c.unheard

		r := toy.ring
		for id := NodeID(1); ; id++ {
			next, err := r.LeaveOnStop(id, f)
			if err != nil {
				if int(id)-1 != c.want || !strings.Contains(fmt.Sprint(err), c.refusal) {
					t.Errorf("%s: member %d gets: %v", what, id, err)
				}
				break
			}
			if again, err := next.LeaveOnStop(id, f); again != next || err != nil {
				t.Errorf("%s: a repeated request gives another ring, or %v", what, err)
			}
			r = next
		}
	}
}

func TestOnlyANewProcessCallsItsLeaveOff(t *testing.T) {
	r, err := newToy(t, 1, 4, 4, 3).ring.Leave(1)
	if err != nil {
		t.Fatal(err)
	}
	stateAfter := func(r *Ring, m Member) MemberState {
		next, err := r.Stay(m)
		if err != nil {
			t.Fatal(err)
		}
		m, _ = next.Member(m.ID)
		return m.State
	}

	leaving, _ := r.Member(1)
	leaving.Addr = "moved:1"
	if got := stateAfter(r, leaving); got != Leaving {
		t.Errorf("the process that has asked is %s", got)
	}

	leaving.Boot++
	if got := stateAfter(r, leaving); got != Joining {
		t.Errorf("its next process is %s", got)
	}
	if old, _ := r.Member(1); old.State != Leaving {
		t.Errorf("the old ring has changed: the member is %s", old.State)
	}

	up, _ := r.Member(2)
	up.Boot++
	if got := stateAfter(r, up); got != Up {
		t.Errorf("a member that was not leaving is %s", got)
	}

	full, err := r.Admit(Member{ID: 9, Addr: "new:1"})
	if err != nil {
		t.Fatal(err)
	}
	if got := stateAfter(full, leaving); got != Leaving {
		t.Errorf("with more members than shards, it is %s", got)
	}
}

// Any of the three new members may be the dead one, so it may or may not vote in the system shard.
func TestLeavingMembersHandEveryMajorityOverBesideADeadOne(t *testing.T) {
	for seed := range uint64(6) {
		c := newToy(t, seed, 3, 8, 3)
		for id := NodeID(4); id <= 6; id++ {
			c.admit(id)
		}
		c.settle(seed)
		c.alive[NodeID(4+seed%3)] = false

		old := []NodeID{1, 2, 3}
		for _, id := range old {
			r, err := c.ring.LeaveOnStop(id, c.facts())
			if err != nil {
				t.Fatal(err)
			}
			c.accept(r, "leave")
		}
		for range 300 {
			c.now += time.Second
			for i := range c.groups {
				c.work(i)
			}
			if r, _ := c.next(); r != nil {
				c.accept(r, "next")
			}
		}
		c.checkWithout(old)
	}
}
