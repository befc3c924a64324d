package ring

import (
	"fmt"
	"slices"
	"time"
)

// Facts holds what the sequencer knows besides the ring. Its times are meaningful only relative to
// each other.
type Facts struct {
	Now    time.Duration
	Nodes  map[NodeID]NodeFacts   // a member without an entry counts as dead
	Groups map[GroupID]GroupFacts // the latest report from each group's leader, if any
	Zones  Zones
	// Regressed lists the replicas that lost data they had written and must be rebuilt.
	Regressed []ReplicaID

	// unconfirmed lists the members that have not reported since the last admission, or since this
	// tenure began. Alive is not enough, because a deleted machine still counts as alive when its
	// replacement joins.
	unconfirmed []NodeID
}

// NodeFacts holds what is known about a member.
type NodeFacts struct {
	Alive bool // heard from recently
}

// GroupFacts is a leader's report on its group.
type GroupFacts struct {
	Epoch    Epoch       // the newest epoch the leader knew when reporting
	Leader   NodeID      // the node holding the token
	Voters   []ReplicaID // in the applied configuration, including both halves while Joint
	Learners []ReplicaID
	Joint    bool
	Filled   []ReplicaID // caught up and responsive, so eligible for promotion and leadership
	Active   []ReplicaID // heard from within an election timeout, including the leader
	// Moves is true while the leader is handing over to the preferred node, which may involve
	// waiting for long-running events.
	Moves bool
}

// StepKind identifies what a [Step] does.
type StepKind uint8

const (
	StepJoin    StepKind = iota + 1 // add a learner
	StepPromote                     // promote a filled learner to voter
	StepRetire                      // ask a replica to leave its group
	StepDrop                        // remove a replica that has left its group from the ring
	StepPrefer                      // prefer a different owner
	StepAdopt                       // prefer the node that already took over the group
	StepUp                          // mark a joining member as up, now that it holds its replicas
	StepForget                      // remove a leaving member that holds no replicas
	StepOrder                       // sort the replicas after the preferred one
)

func (k StepKind) String() string {
	names := [...]string{
		"", "join", "promote", "retire", "drop", "prefer", "adopt", "up", "forget", "order",
	}
	if int(k) < len(names) {
		return names[k]
	}
	return fmt.Sprintf("step %d", uint8(k))
}

// A Step describes one small change between consecutive rings, for logging.
type Step struct {
	Kind    StepKind
	Group   GroupID
	Node    NodeID
	Replica ReplicaID
	From    NodeID // the previously preferred node, for StepPrefer and StepAdopt
}

func (s Step) String() string {
	switch s.Kind {
	case StepOrder:
		return fmt.Sprintf("%s %s", s.Kind, s.Group)
	case StepUp, StepForget:
		return fmt.Sprintf("%s %s", s.Kind, s.Node)
	case StepPrefer, StepAdopt:
		return fmt.Sprintf("%s %s %s, not %s", s.Kind, s.Group, s.Node, s.From)
	}
	return fmt.Sprintf("%s %s %s replica %d", s.Kind, s.Group, s.Node, s.Replica)
}

// Next returns the next ring, containing every step that is currently safe and due, or nil if there
// is none.
//
// Each group takes one step at a time: the next waits until the group's leader has seen the ring
// containing the previous step and reported it done. This ensures that no step costs a group its
// majority.
//
// An error either comes from PlanConfig.Place or indicates a planner bug or an invalid r. No ring
// is returned with an error.
func (p *Planner) Next(r *Ring, f *Facts) (*Ring, []Step, error) {
	want, err := p.Wanted(r, f)
	if err != nil {
		return nil, nil, err
	}
	p.watch(r)
	n := r.clone()
	st := &stepper{p: p, n: n, f: f, filling: map[NodeID]int{}, groupsMax: p.moveLimit(r),
		zones: f.Zones.spreading(r.staying()) != nil, waiting: r.waitingMembers(f)}
	st.count()
	for g := range want {
		st.group(GroupID(g), want[g])
	}
	st.members(want)
	if len(st.steps) == 0 {
		return nil, nil, nil
	}
	if err := n.check(); err != nil {
		return nil, nil, fmt.Errorf(
			"the ring after epoch %d would be invalid, so the current one stays: %w; its steps: %v",
			r.epoch, err, st.steps)
	}
	return n, st.steps, nil
}

// clone returns a copy of r with the next epoch. The caller may modify it.
func (r *Ring) clone() *Ring {
	n := *r
	n.epoch++
	n.members = slices.Clone(r.members)
	n.system = Assignment{slices.Clone(r.system.Replicas)}
	n.shards = make([]Assignment, len(r.shards))
	for i := range r.shards {
		n.shards[i] = Assignment{slices.Clone(r.shards[i].Replicas)}
	}
	return &n
}

func (r *Ring) groupRef(g GroupID) *Assignment {
	if g == SystemGroup {
		return &r.system
	}
	return &r.shards[g-1]
}
