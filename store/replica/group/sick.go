package group

import (
	"cmp"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring"
)

// A sick node is alive but serves worse than its peers; see package pulse. Its replicas keep
// storing, voting and promising as usual, but lead only groups that cannot do without them.

// Time limits for a sick replica, in election timeouts.
const (
	// sickGrace is how long a sick leader keeps leading while it can still serve. During this time
	// its node either hands the shard over without failing any call, or calls ExtendGrace. See
	// move.Flee.
	sickGrace = 40
	// sickAttempt is how long a sick leader tries to transfer leadership. After a failed attempt,
	// it serves for the same time before trying again.
	sickAttempt = 8
	// sickDeference is how long a sick replica leaves an election to the others. It must campaign
	// eventually, because its log may be the only one that can win.
	sickDeference = 5
)

// retreat tracks a sick leader's attempts to step down during one term.
type retreat struct {
	term     uint64
	waited   int // ticks elapsed in the grace period
	until    int // the tick at which the latest attempt ends
	attempts int
	to       ring.ReplicaID
	called   int // the last attempt in which AbandonLog called a successor
}

// SetSickness sets the function that reports whether a replica's node is sick. By default, no node
// is. The Group calls the function from within its own methods.
func (g *Group) SetSickness(isSick func(ring.ReplicaID) bool) { g.sickness = isSick }

// SetUnfitness sets the function that ranks replicas that are sick for a reason other than speed,
// with 0 meaning fit. Such a replica does not slow down commits, so any fitter voter may take over
// from it, even without a healthy majority.
func (g *Group) SetUnfitness(rank func(ring.ReplicaID) int) { g.unfitness = rank }

func (g *Group) isSick() bool { return g.sickness != nil && g.sickness(g.cfg.Holder.Replica) }

// defersElection reports whether this replica is waiting for a healthy one to campaign.
func (g *Group) defersElection() bool {
	return g.isSick() && g.ticks-g.heardTick < sickDeference*g.cfg.Timing.ElectionTicks
}

// shuns reports whether the ring should avoid preferring a voter because it is sick. Otherwise
// rings would keep preferring it in vain, and each attempt would lengthen the wait before the shard
// may return to it. A sick learner is not shunned, nor is the only other voter, because the ring
// may have no alternative.
func (g *Group) shuns(r ring.ReplicaID) bool {
	voters := g.conf.GetVoters()
	return g.sickness != nil && g.sickness(r) && len(voters) > 2 &&
		slices.Contains(voters, uint64(r))
}

// ShouldRetreat reports whether this replica is a sick leader that another voter could replace.
func (g *Group) ShouldRetreat() bool { return len(g.replacements()) > 0 }

// ExtendGrace restarts a sick leader's grace period. The node calls it while working on a handover,
// because only the node knows whether ending the token would do more harm than keeping it.
func (g *Group) ExtendGrace() {
	if _, lease := g.LeaseUntil(); g.now < lease {
		g.retreat.waited = 0
	}
}

// replacements returns the voters that could take over from this sick leader, in ascending order.
// It returns none unless the healthy voters form a majority, since otherwise every commit would
// still wait for a sick node. Unlike Filled, it does not require prompt promises, which never
// arrive over slow links.
func (g *Group) replacements() []ring.ReplicaID {
	if g.lead == nil || !g.isSick() {
		return nil
	}
	if g.unfitness != nil && g.unfitness(g.cfg.Holder.Replica) > 0 {
		return g.fitterVoters()
	}
	var healthy []ring.ReplicaID
	for _, v := range g.conf.GetVoters() {
		if r := ring.ReplicaID(v); !g.sickness(r) && g.hears(v) && !g.lead.declined[r] {
			healthy = append(healthy, r)
		}
	}
	if len(healthy) <= len(g.conf.GetVoters())/2 {
		return nil
	}
	slices.Sort(healthy)
	return slices.DeleteFunc(healthy, func(r ring.ReplicaID) bool { return !g.caughtUp(uint64(r)) })
}

// fitterVoters returns the replacements for an unfit leader. It returns sick voters only if no
// healthy one can lead.
func (g *Group) fitterVoters() []ring.ReplicaID {
	var fitter []ring.ReplicaID
	for _, v := range g.conf.GetVoters() {
		if r := ring.ReplicaID(v); g.unfitness(r) < g.unfitness(g.cfg.Holder.Replica) &&
			!g.lead.declined[r] && g.caughtUp(v) {
			fitter = append(fitter, r)
		}
	}
	slices.Sort(fitter)
	if healthy := slices.DeleteFunc(slices.Clone(fitter), g.sickness); len(healthy) > 0 {
		return healthy
	}
	return fitter
}

// retreatIfSick transfers leadership away from a sick replica. Call it on every heartbeat.
func (g *Group) retreatIfSick() {
	r := &g.retreat
	if r.term != g.lead.term || !g.isSick() {
		*r = retreat{term: g.lead.term}
	}
	candidates := g.replacements()
	if len(candidates) == 0 || g.ticks >= r.until && !g.beginRetreat() {
		return
	}
	if !slices.Contains(candidates, r.to) {
		r.to = candidates[(int(g.cfg.Group)+r.attempts)%len(candidates)]
	}
	// Raft tells the successor to campaign only once it has acknowledged the whole log, and gives
	// up after an election timeout, which may be shorter than a round trip. The log must therefore
	// not grow between transfers, not even by an acquire.
	g.Suspend("its node is sick", g.cfg.Timing.ElectionTicks)
	if g.rn.BasicStatus().LeadTransferee == raft.None {
		g.TransferLeader(r.to)
	}
}

// beginRetreat starts an attempt to step down if one is due, either because the shard is not being
// served here or because the grace period is over.
func (g *Group) beginRetreat() bool {
	r, t := &g.retreat, g.cfg.Timing
	r.waited += t.HeartbeatTicks
	_, lease := g.LeaseUntil()
	if g.now < lease && r.waited < sickGrace*t.ElectionTicks ||
		r.attempts > 0 && r.waited < sickAttempt*t.ElectionTicks {
		return false
	}
	r.waited, r.until, r.to = 0, g.ticks+sickAttempt*t.ElectionTicks, g.lead.transferTo
	r.attempts++
	return true
}

// AbandonLog tells a sick leader that its entries are stuck behind slow links. If they have not
// reached a successor halfway through an attempt, the leader immediately tells the successor with
// the longest log to campaign. Otherwise the shard would be ownerless until the backlog was sent,
// which could take minutes.
//
// This is as safe as any delayed call to campaign. The successor must still win an election, so
// only uncommitted entries can be lost, and their token has already ended.
func (g *Group) AbandonLog() {
	r, candidates := &g.retreat, g.replacements()
	if len(candidates) == 0 || r.term != g.lead.term || r.called == r.attempts ||
		g.ticks >= r.until || r.until-g.ticks > sickAttempt/2*g.cfg.Timing.ElectionTicks ||
		!g.stillLeads() {
		return
	}
	r.called, r.to = r.attempts, slices.MaxFunc(candidates, func(a, b ring.ReplicaID) int {
		pa, _ := g.Progress(a)
		pb, _ := g.Progress(b)
		return cmp.Compare(pa.Match, pb.Match)
	})
	// Restarting the transfer gives up the lease and suspends promise requests for a full election
	// timeout. A request overtaking the call would bind the successor again.
	g.rn.TransferLeader(uint64(g.cfg.Holder.Replica))
	g.TransferLeader(r.to)
	g.call = &raftpb.Message{Type: new(raftpb.MsgTimeoutNow), Term: new(g.lead.term),
		From: new(uint64(g.cfg.Holder.Replica)), To: new(uint64(r.to))}
	g.attachWaiver(g.call)
}
