package ring

import (
	"errors"
	"fmt"
	"slices"
)

// maxAddr is the maximum address length in bytes.
const maxAddr = 255

// MemberState is what the cluster intends for a member. The values are stored on disk and must
// never change; add new ones at the end.
type MemberState uint8

const (
	Up      MemberState = iota // holds its share of the replicas
	Joining                    // admitted; its replicas are being filled
	Leaving                    // asked to leave; removed once its replicas have moved
	// Lost members were dead for too long, or were removed by an operator. They are treated like
	// Leaving members, but are not expected to respond.
	Lost
)

func (s MemberState) String() string {
	switch s {
	case Up:
		return "up"
	case Joining:
		return "joining"
	case Leaving:
		return "leaving"
	case Lost:
		return "lost"
	}
	return fmt.Sprintf("member state %d", uint8(s))
}

// Stays reports whether shards may be placed on a member in this state.
func (s MemberState) Stays() bool { return s == Up || s == Joining }

// A Member is a node listed in the ring. Addr and GossipAddr are its --listen and --gossip
// addresses, as seen by other nodes. Boot identifies the process that last reported them, and is 0
// if the node has not reported since the cluster formed.
type Member struct {
	ID         NodeID
	Addr       string
	GossipAddr string
	Boot       BootID
	State      MemberState
}

// Role is the part that the ring wants a replica to play in its group. The values are stored on
// disk and must never change; add new ones at the end.
type Role uint8

const (
	Voter   Role = iota
	Learner      // receives the log but does not vote
	// Outgoing replicas must leave the group. They stay in the ring until the group's leader
	// reports that they have left.
	Outgoing
)

func (r Role) String() string {
	switch r {
	case Voter:
		return "voter"
	case Learner:
		return "learner"
	case Outgoing:
		return "outgoing"
	}
	return fmt.Sprintf("role %d", uint8(r))
}

// A Replica is one copy of a shard, described by its node and by its ID and role in the shard's
// group.
type Replica struct {
	Node NodeID
	ID   ReplicaID
	Role Role
}

// An Assignment lists a group's replicas. The first is always a voter, and is the preferred owner.
type Assignment struct{ Replicas []Replica }

// Voters returns the voting replicas, in the assignment's order.
func (a Assignment) Voters() []Replica {
	var out []Replica
	for _, r := range a.Replicas {
		if r.Role == Voter {
			out = append(out, r)
		}
	}
	return out
}

// On returns the replica on node n, if there is one.
func (a Assignment) On(n NodeID) (Replica, bool) {
	for _, r := range a.Replicas {
		if r.Node == n {
			return r, true
		}
	}
	return Replica{}, false
}

// A Ring lists the cluster's members and each shard's replicas for one epoch. It is immutable, so
// every change produces a new Ring with a new epoch. All methods are safe for concurrent use.
// Callers must not modify the returned slices.
type Ring struct {
	cluster     ClusterID
	epoch       Epoch
	replicas    int // wanted per shard
	nextReplica ReplicaID
	members     []Member // sorted by ID
	system      Assignment
	shards      []Assignment
}

// Cluster returns the cluster's ID.
func (r *Ring) Cluster() ClusterID { return r.cluster }

// Epoch returns the ring's number, starting at 1.
func (r *Ring) Epoch() Epoch { return r.epoch }

// Shards returns the shard count, which is fixed for the cluster's lifetime.
func (r *Ring) Shards() int { return len(r.shards) }

// Replicas returns the desired number of replicas per shard. A cluster with fewer members keeps one
// replica on each.
func (r *Ring) Replicas() int { return r.replicas }

// Members returns the members, sorted by ID.
func (r *Ring) Members() []Member { return r.members }

// Member returns the member with the given ID.
func (r *Ring) Member(id NodeID) (Member, bool) {
	i, ok := slices.BinarySearchFunc(r.members, id,
		func(m Member, id NodeID) int { return compare(m.ID, id) })
	if !ok {
		return Member{}, false
	}
	return r.members[i], true
}

// Shard returns a shard's assignment. It panics if s is out of range.
func (r *Ring) Shard(s ShardID) Assignment { return r.shards[s] }

// Group returns a group's assignment. ok is false if there is no such group.
func (r *Ring) Group(g GroupID) (a Assignment, ok bool) {
	s, isShard := g.Shard()
	if !isShard {
		return r.system, true
	}
	if int(s) >= len(r.shards) {
		return a, false
	}
	return r.shards[s], true
}

// Owner returns the shard's preferred owner.
func (r *Ring) Owner(s ShardID) NodeID { return r.shards[s].Replicas[0].Node }

// ShardOf hashes an object's class and key to its shard. The shard count is fixed, so an object
// never changes shards; the ring only moves shards between nodes.
func (r *Ring) ShardOf(class, key string) ShardID { return ShardOf(class, key, len(r.shards)) }

// First returns the ring for epoch 1, whose members are the founders. The system shard goes to the
// three members with the lowest IDs, or to five if there are that many, and [Place] places the
// other shards. The result is deterministic and does not depend on the order of members.
func First(cluster ClusterID, members []Member, shards, replicas int) (*Ring, error) {
	if cluster.IsZero() {
		return nil, errors.New("ring: a cluster needs an ID")
	}
	ms := slices.Clone(members)
	slices.SortFunc(ms, func(a, b Member) int { return compare(a.ID, b.ID) })
	ids := make([]NodeID, len(ms))
	for i, m := range ms {
		ids[i] = m.ID
	}
	placed, err := Place(ids, shards, replicas)
	if err != nil {
		return nil, err
	}
	r := &Ring{
		cluster:     cluster,
		epoch:       1,
		replicas:    replicas,
		nextReplica: 1,
		members:     ms,
		shards:      make([]Assignment, shards),
	}
	r.system = r.assign(ids[:SystemVoters(len(ids))])
	for s, nodes := range placed {
		r.shards[s] = r.assign(nodes)
	}
	return r, r.check()
}

// holds reports whether node n holds a replica of group g.
func (r *Ring) holds(n NodeID, g GroupID) bool {
	a, _ := r.Group(g)
	_, here := a.On(n)
	return here
}

// SystemVoters returns how many of n members vote in the system shard.
func SystemVoters(n int) int {
	switch {
	case n >= 5:
		return 5
	case n >= 3:
		return 3
	}
	return n
}

// assign creates a replica with a new ID on each node. All groups share one counter, so an ID is
// never reused within a group.
func (r *Ring) assign(nodes []NodeID) Assignment {
	var a Assignment
	for _, n := range nodes {
		a.Replicas = append(a.Replicas, Replica{Node: n, ID: r.nextReplica})
		r.nextReplica++
	}
	return a
}

// check verifies the ring's invariants. Decode also uses it to validate input.
func (r *Ring) check() error {
	switch {
	case r.cluster.IsZero():
		return errors.New("ring: no cluster ID")
	case r.epoch == 0:
		return errors.New("ring: epoch 0")
	case len(r.shards) < 1 || len(r.shards) > MaxShards:
		return fmt.Errorf("ring: %d shards; 1 to %d are allowed", len(r.shards), MaxShards)
	case r.replicas < 1 || r.replicas > MaxReplicas:
		return fmt.Errorf("ring: %d replicas; 1 to %d are allowed", r.replicas, MaxReplicas)
	case len(r.members) == 0:
		return errors.New("ring: no members")
	}
	for i, m := range r.members {
		if m.ID == 0 || (i > 0 && r.members[i-1].ID >= m.ID) {
			return fmt.Errorf("ring: member %s is out of order, duplicated or zero", m.ID)
		}
		if m.Addr == "" || len(m.Addr) > maxAddr || len(m.GossipAddr) > maxAddr {
			return fmt.Errorf("ring: member %s has no address, or one longer than %d bytes",
				m.ID, maxAddr)
		}
		if m.State > Lost {
			return fmt.Errorf("ring: member %s is in state %d, which this version does not know",
				m.ID, uint8(m.State))
		}
	}
	if err := r.checkAssignment("the system shard", r.system); err != nil {
		return err
	}
	for s, a := range r.shards {
		if err := r.checkAssignment(fmt.Sprintf("shard %d", s), a); err != nil {
			return err
		}
	}
	return nil
}

func (r *Ring) checkAssignment(what string, a Assignment) error {
	if len(a.Replicas) == 0 || a.Replicas[0].Role != Voter {
		return fmt.Errorf("ring: %s has no replica, or its first is not a voter", what)
	}
	for i, rep := range a.Replicas {
		if _, ok := r.Member(rep.Node); !ok {
			return fmt.Errorf("ring: %s: replica %d is on node %s, which is not a member", what,
				rep.ID, rep.Node)
		}
		if rep.ID == 0 || rep.ID >= r.nextReplica {
			return fmt.Errorf("ring: %s: replica ID %d was never handed out", what, rep.ID)
		}
		if rep.Role > Outgoing {
			return fmt.Errorf("ring: %s: replica %d has role %d, which this version does not know",
				what, rep.ID, uint8(rep.Role))
		}
		for _, other := range a.Replicas[:i] {
			if other.Node == rep.Node || other.ID == rep.ID {
				return fmt.Errorf("ring: %s: replicas %d and %d are the same, or on the same node",
					what, other.ID, rep.ID)
			}
		}
	}
	return nil
}

func compare(a, b NodeID) int {
	switch {
	case a < b:
		return -1
	case a > b:
		return 1
	}
	return 0
}
