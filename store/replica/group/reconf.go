package group

import (
	"encoding/binary"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/ringfence/ringfence/ring"
)

// A Target is the configuration that a ring assigns to a group. The group's leader works towards it
// one change at a time.
type Target struct {
	Epoch    ring.Epoch // the ring's epoch
	Voters   []ring.ReplicaID
	Learners []ring.ReplicaID
}

// SetTarget sets the configuration to work towards. It ignores targets from older rings.
func (g *Group) SetTarget(t Target) {
	if t.Epoch >= g.target.Epoch {
		g.target = t
	}
}

// ChangeConf proposes the next step towards the target, if one is currently safe:
//
//   - A new replica starts as a learner. It is promoted only once it has caught up and answers
//     promise requests without declining. Any earlier, it would only raise the quorum.
//   - Old voters leave in the same joint change that adds the new ones, and only when all the new
//     ones are ready.
//   - A majority of both the old and the new voters must have been heard from recently.
//   - The leader never removes itself, but hands over first.
//
// Raft may silently drop a proposal or replace it with an empty entry, so the leader waits for its
// proposal to be applied and retries after two election timeouts. The proposal carries the ring's
// epoch, and the fence refuses it if a change for a newer ring was already applied; see decideConf.
func (g *Group) ChangeConf() {
	l := g.lead
	if l == nil || l.state != open || g.target.Epoch == 0 || g.target.Epoch < g.fence.Epoch ||
		len(g.conf.GetVotersOutgoing()) > 0 ||
		(l.confTick != 0 && g.ticks-l.confTick < 2*g.cfg.Timing.ElectionTicks) {
		return
	}
	changes := g.nextChanges()
	if len(changes) == 0 {
		l.confTick = 0
		return
	}
	l.confTick = max(g.ticks, 1)
	_ = g.rn.ProposeConfChange(&raftpb.ConfChangeV2{
		Changes: changes,
		Context: binary.AppendUvarint(nil, uint64(g.target.Epoch)),
	}) // if Raft drops it, it is proposed again
}

// nextChanges returns the next step from the applied configuration towards the target. It returns
// nil if the target is reached or no step is currently safe.
func (g *Group) nextChanges() []*raftpb.ConfChangeSingle {
	voters, learners := g.conf.GetVoters(), g.conf.GetLearners()
	var out []*raftpb.ConfChangeSingle
	add := func(kind raftpb.ConfChangeType, id uint64) {
		out = append(out, &raftpb.ConfChangeSingle{Type: kind.Enum(), NodeId: new(id)})
	}
	for _, r := range slices.Concat(g.target.Voters, g.target.Learners) {
		if id := uint64(r); !slices.Contains(voters, id) && !slices.Contains(learners, id) {
			add(raftpb.ConfChangeAddLearnerNode, id)
		}
	}
	for _, id := range learners {
		if !slices.Contains(g.target.Learners, ring.ReplicaID(id)) &&
			!slices.Contains(g.target.Voters, ring.ReplicaID(id)) {
			add(raftpb.ConfChangeRemoveNode, id)
		}
	}
	if len(out) > 0 {
		return out // learners first, since they do not affect the majority
	}
	next, missing := slices.Clone(voters), false
	for _, r := range g.target.Voters {
		switch id := uint64(r); {
		case slices.Contains(voters, id):
		case g.caughtUp(id) && g.lead.answers(r):
			add(raftpb.ConfChangeAddNode, id)
			next = append(next, id)
		default:
			missing = true
		}
	}
	for _, id := range voters {
		wanted := slices.Contains(g.target.Voters, ring.ReplicaID(id)) ||
			slices.Contains(g.target.Learners, ring.ReplicaID(id))
		if wanted || missing || id == uint64(g.cfg.Holder.Replica) {
			continue
		}
		add(raftpb.ConfChangeRemoveNode, id)
		next = slices.DeleteFunc(next, func(v uint64) bool { return v == id })
	}
	if g.active(next) < len(next)/2+1 || g.active(voters) < len(voters)/2+1 {
		return nil
	}
	return out
}

// active counts the replicas heard from within an election timeout, including this one.
func (g *Group) active(ids []uint64) (n int) {
	for _, id := range ids {
		if g.hears(id) {
			n++
		}
	}
	return n
}

func (g *Group) hears(id uint64) bool {
	at, ok := g.lead.heard[ring.ReplicaID(id)]
	return id == uint64(g.cfg.Holder.Replica) || ok && g.now-at < g.cfg.Timing.Election()
}

// caughtUp reports whether a replica is responsive and holds the whole log, apart from the last few
// entries still in flight.
func (g *Group) caughtUp(id uint64) (ok bool) {
	commit := g.rn.BasicStatus().HardState.GetCommit()
	g.rn.WithProgress(func(r uint64, _ raft.ProgressType, pr tracker.Progress) {
		ok = ok || r == id && pr.State == tracker.StateReplicate &&
			pr.Match+inFlightSlack >= commit && g.hears(id)
	})
	return ok
}

// Progress is a leader's view of another replica.
type Progress struct {
	Match         uint64 // its log matches the leader's up to this index
	NeedsSnapshot bool   // Raft is waiting for ReportSnapshot
	Heard         bool   // heard from within an election timeout
}

// Progress returns a replica's replication progress. ok is false unless this replica leads and r is
// in the group.
func (g *Group) Progress(r ring.ReplicaID) (p Progress, ok bool) {
	g.rn.WithProgress(func(id uint64, _ raft.ProgressType, pr tracker.Progress) {
		if id == uint64(r) && g.stillLeads() {
			p, ok = Progress{pr.Match, pr.State == tracker.StateSnapshot, g.hears(id)}, true
		}
	})
	return p, ok
}

// CountsOn reports whether this replica leads and r is a responsive voter that knows it is a voter.
func (g *Group) CountsOn(r ring.ReplicaID) bool {
	id := uint64(r)
	return g.lead != nil && slices.Contains(g.Voters(), id) && g.hears(id) && g.knowsConf(id)
}

// IsOpen reports whether this replica holds an open token.
func (g *Group) IsOpen() bool { return g.lead != nil && g.lead.state == open }

// Facts is a leader's report on its group, used for planning the next ring.
type Facts struct {
	Group    ring.GroupID
	Term     uint64
	Epoch    ring.Epoch       // the fence's epoch; changes for older rings are refused
	Voters   []ring.ReplicaID // in the applied configuration, including both halves if joint
	Learners []ring.ReplicaID
	// Joint is true while the configuration is joint, and stays true until a majority of the voters
	// is known to have applied the change ending it.
	Joint bool
	// Filled lists the replicas that have caught up and answer promise requests without declining.
	// They may be promoted and may lead. Sick voters are omitted; see shuns.
	Filled []ring.ReplicaID
	Active []ring.ReplicaID // heard from within an election timeout, including this one
	Spare  int              `msgpack:"-"` // voters that may fail before the group stops
}

// spare returns how many more voters may fail while leaving a majority that is responsive, willing
// to lead, and aware of the configuration. A voter that has not applied its own promotion does not
// campaign, so counting it would allow losing the only replica able to lead.
func (g *Group) spare(voters []uint64) int {
	live := 0
	for _, v := range voters {
		if g.hears(v) && !g.lead.declined[ring.ReplicaID(v)] && g.knowsConf(v) {
			live++
		}
	}
	return live - (len(voters)/2 + 1)
}

// Facts returns what this replica knows about its group. ok is false unless it holds an open token.
func (g *Group) Facts() (f Facts, ok bool) {
	l := g.lead
	if l == nil || l.state != open {
		return f, false
	}
	f = Facts{Group: g.cfg.Group, Term: l.term, Epoch: g.fence.Epoch, Joint: !g.settled()}
	for _, id := range slices.Concat(g.conf.GetVoters(), g.conf.GetVotersOutgoing()) {
		if r := ring.ReplicaID(id); !slices.Contains(f.Voters, r) {
			f.Voters = append(f.Voters, r)
		}
	}
	for _, id := range slices.Concat(g.conf.GetLearners(), g.conf.GetLearnersNext()) {
		if r := ring.ReplicaID(id); !slices.Contains(f.Voters, r) {
			f.Learners = append(f.Learners, r)
		}
	}
	f.Spare = g.spare(g.conf.GetVoters())
	if out := g.conf.GetVotersOutgoing(); len(out) > 0 {
		f.Spare = min(f.Spare, g.spare(out))
	}
	for _, r := range slices.Concat(f.Voters, f.Learners) {
		if g.hears(uint64(r)) {
			f.Active = append(f.Active, r)
		}
		if r == g.cfg.Holder.Replica || g.caughtUp(uint64(r)) && l.answers(r) && !g.shuns(r) {
			f.Filled = append(f.Filled, r)
		}
	}
	return f, true
}
