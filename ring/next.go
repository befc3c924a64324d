package ring

import (
	"fmt"
	"slices"
	"time"
)

// Facts is what the sequencer knows besides the ring. Only differences between times matter.
type Facts struct {
	Now    time.Duration
	Nodes  map[NodeID]NodeFacts   // by member; a missing one counts as dead
	Groups map[GroupID]GroupFacts // newest report of each group's leader; missing if there is none
	Zones  Zones
	// Regressed are the replicas that have lost what they had written, and must be rebuilt.
	Regressed []ReplicaID

	// unconfirmed are the members that have not reported since the last admission, or in this
	// tenure. A deleted machine still counts as alive when its replacement joins.
	unconfirmed []NodeID
}

// NodeFacts is what is known about a member.
type NodeFacts struct {
	Alive bool // heard from recently
}

// GroupFacts is what a group's leader reports about it.
type GroupFacts struct {
	Epoch    Epoch       // of the newest ring that the leader knew when it reported
	Leader   NodeID      // the node that holds the token
	Voters   []ReplicaID // of the applied configuration; of both halves while Joint
	Learners []ReplicaID
	Joint    bool
	Filled   []ReplicaID // caught up and responsive: may be promoted, may lead
	Active   []ReplicaID // heard within an election timeout, the leader's own included
	// Moves is true if the leader is handing over to the preferred node. It may have to wait for
	// long events first.
	Moves bool
}

// StepKind is the kind of a Step.
type StepKind uint8

const (
	StepJoin    StepKind = iota + 1 // a learner is added
	StepPromote                     // a filled learner gets a vote
	StepRetire                      // a replica must leave its group
	StepDrop                        // a replica that has left its group is removed from the ring
	StepPrefer                      // another owner is preferred
	StepAdopt                       // the node that took over a group becomes the preferred one
	StepUp                          // a joining member has all its replicas
	StepForget                      // a leaving member without replicas is removed
	StepOrder                       // the replicas after the preferred one are sorted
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

// Step is one small change from a ring to the next. It is for logs.
type Step struct {
	Kind    StepKind
	Group   GroupID
	Node    NodeID
	Replica ReplicaID
	From    NodeID // for StepPrefer and StepAdopt: the node preferred before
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

// Next returns the next ring, with all steps that are safe and due now, or nil. Each group takes
// one step at a time. The next step waits until the group's leader has seen the ring of the last
// step and reported that step done. So no step ever costs a group its majority. An error comes from
// PlanConfig.Place, or means a bug in the planner or an invalid r. No ring is returned then.
func (p *Planner) Next(r *Ring, f *Facts) (*Ring, []Step, error) {
	want, err := p.Wanted(r, f)
	if err != nil {
		return nil, nil, err
	}
	p.watch(r)
	n := r.clone()
	st := &stepper{p: p, n: n, f: f, filling: map[NodeID]int{}, groupsMax: p.limitMoves(r),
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
