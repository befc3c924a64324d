package group

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring"
)

// Promises implement the clock lease. With every heartbeat, a leader asks its followers to promise
// not to help elect another replica for a while. As long as it holds promises from a majority, no
// other replica can lead or commit, so the leader may serve reads locally.
//
// Promises are not part of Raft or its log. Each node times them with its own clock, whose rate
// error is bounded by Timing.Drift. The idea comes from Gray and Cheriton, "Leases" (SOSP 1989).
// The package comment lists the rules, each of which closes a hole found by the simulation, and
// lease.pml states them for a model checker.

// PingKind identifies what a [Ping] means.
type PingKind uint8

const (
	// PingRequest is a leader's request for a promise. Number starts at 1 in each term.
	PingRequest PingKind = iota
	PingPromise          // the promise, echoing the request's term and number
	// PingCommitted says that the entry with index Number and term Term is committed. See
	// departed.go.
	PingCommitted
	// PingDecline is a PingPromise from a replica that declines leadership, because its node is
	// about to stop or its disk is stalled.
	PingDecline
)

// A Ping is a message between a group's replicas that is not part of Raft.
type Ping struct {
	Kind     PingKind
	From, To ring.ReplicaID
	Term     uint64
	Number   uint64
}

// waiver cancels the promises made to one leader in one term, up to a request number. The leader
// has given up its lease, and requests no more promises until the handover ends.
type waiver struct {
	leader ring.ReplicaID
	term   uint64
	number uint64
}

const waiverSize = 24

// transferContext is what Raft puts in a candidate's vote requests when the leader asked it to
// campaign. Raft grants such votes even though there is a leader. The context alone does not cancel
// a promise; only the waiver appended to it does.
var transferContext = []byte("CampaignTransfer")

func (w *waiver) append(b []byte) []byte {
	b = binary.BigEndian.AppendUint64(b, uint64(w.leader))
	b = binary.BigEndian.AppendUint64(b, w.term)
	return binary.BigEndian.AppendUint64(b, w.number)
}

func parseWaiver(b []byte) (w waiver, ok bool) {
	if len(b) != waiverSize {
		return w, false
	}
	return waiver{
		ring.ReplicaID(binary.BigEndian.Uint64(b)),
		binary.BigEndian.Uint64(b[8:]),
		binary.BigEndian.Uint64(b[16:]),
	}, true
}

// promiser tracks what a replica has promised, using its node's clock.
type promiser struct {
	// Until quiet, the replica acts as if it had made a promise to an unknown leader. Promises are
	// not stored, so it cannot know what an earlier process promised.
	quiet time.Duration
	until time.Duration
	waiver
	// held lists the vote requests waiting for the promise to expire, one per candidate.
	held []*raftpb.Message
	// carry is the waiver from the last MsgTimeoutNow. It is attached to the vote requests in the
	// resulting campaign.
	carry waiver
}

// maxHeld limits how many candidates' requests may wait for a promise to expire. No configuration
// contains more replicas than this.
const maxHeld = 16

// promised reports whether this replica is still bound by a promise or by its quiet period.
func (g *Group) promised() bool {
	return g.now < g.promise.quiet || g.now < g.promise.until
}

// Counts reports whether this replica leads or has made a promise since starting. Until then, its
// leader does not count on it.
func (g *Group) Counts() bool { return g.lead != nil || g.promise.number > 0 }

// forbids reports whether a promise forbids voting in the given term. It compares against the
// promise's term rather than the replica's current term, because a replica may learn of a later
// term while its promise lasts. Voting in that term could elect a second owner while the first
// still relies on the promise. The quiet period forbids all votes, since the term of an earlier
// process's promise is unknown.
func (g *Group) forbids(term uint64) bool {
	return g.now < g.promise.quiet || g.now < g.promise.until && term > g.promise.term
}

// givePromise answers a leader's promise request, but only if this replica is following that leader
// in exactly the request's term. A candidate or pre-candidate is about to vote for itself, and a
// replica in another term may already have helped another leader.
func (g *Group) givePromise(p Ping) {
	if g.now < g.promise.quiet {
		return
	}
	st := g.rn.BasicStatus()
	follows := st.RaftState == raft.StateFollower && st.Lead == uint64(p.From)
	if st.HardState.GetTerm() != p.Term || !follows {
		return
	}
	if p.Term < g.promise.term {
		return // already bound to a later leader
	}
	if w := (waiver{p.From, p.Term, p.Number}); w.leader != g.promise.leader ||
		w.term != g.promise.term || w.number > g.promise.number {
		g.promise.waiver = w
	}
	g.promise.until = max(g.promise.until, g.now+g.cfg.Timing.Promise)
	kind := PingPromise
	if g.willNotLead() {
		kind = PingDecline
	}
	g.pings = append(g.pings,
		Ping{Kind: kind, From: p.To, To: p.From, Term: p.Term, Number: p.Number})
}

// waive cancels the promise if w covers it. It never ends the quiet period.
func (g *Group) waive(w waiver) {
	p := &g.promise
	if w.leader == p.leader && w.term == p.term && p.number <= w.number {
		p.until = 0
	}
}

// willNotLead reports whether leadership should not be handed to this replica.
func (g *Group) willNotLead() bool { return g.declines || g.stalled }

// refuseLead tells the leader that this replica is ignoring its call to campaign. Otherwise no node
// would serve the shard until the leader abandoned the transfer, two election timeouts later. The
// ping's number belongs to a request from before the call, so it does not count as a promise.
func (g *Group) refuseLead(m *raftpb.Message, w waiver) {
	g.pings = append(g.pings, Ping{
		Kind:   PingDecline,
		From:   g.cfg.Holder.Replica,
		To:     ring.ReplicaID(m.GetFrom()),
		Term:   m.GetTerm(),
		Number: max(w.number, 1),
	})
}

// leadRefused aborts a leadership transfer that the target declined. This replica keeps leading and
// acquires the token again. If the target campaigns anyway, its waiver does not cover the promises
// requested from now on.
func (g *Group) leadRefused(by ring.ReplicaID) {
	g.rn.TransferLeader(uint64(g.cfg.Holder.Replica)) // a transfer to itself aborts the current one
	g.lead.declined[by], g.lead.holdUntil = true, 0
	g.requestPromises()
}

// withhold inspects a message from another replica and reports whether it must be kept from Raft
// for now. This applies to calls to campaign and to vote requests that a promise forbids; the vote
// requests are held until the promise expires. withhold also strips waivers, which Raft does not
// understand, from the messages that it lets through.
func (g *Group) withhold(m *raftpb.Message) bool {
	switch m.GetType() {
	case raftpb.MsgTimeoutNow:
		w, ok := parseWaiver(m.GetContext())
		if g.willNotLead() {
			g.refuseLead(m, w)
			return true
		}
		if ok {
			m.Context = nil
			g.waive(w)
		}
		if g.promised() {
			g.refuseLead(m, w)
			return true
		}
		g.promise.carry = (waiver{})
		if ok && w.term == m.GetTerm() {
			g.promise.carry = w
		}
	case raftpb.MsgVote, raftpb.MsgPreVote:
		if c := m.GetContext(); bytes.HasPrefix(c, transferContext) {
			if w, ok := parseWaiver(c[len(transferContext):]); ok {
				g.waive(w)
			}
			m.Context = transferContext
		}
		if g.forbids(m.GetTerm()) {
			g.hold(m)
			return true
		}
	}
	return false
}

// hold keeps a vote request until the promise expires. If the request were dropped, the candidate
// would not retry until an election timeout later.
func (g *Group) hold(m *raftpb.Message) {
	p := &g.promise
	for i := range p.held {
		if p.held[i].GetFrom() == m.GetFrom() {
			p.held[i] = m
			return
		}
	}
	if len(p.held) < maxHeld {
		p.held = append(p.held, m)
	}
}

// releaseHeldVotes delivers the held vote requests once the promise has expired. To Raft, this just
// looks like a slow network.
func (g *Group) releaseHeldVotes() {
	held := g.promise.held
	if len(held) == 0 || g.promised() {
		return
	}
	g.promise.held = nil
	for _, m := range held {
		_ = g.rn.Step(m)
	}
}

// attachWaiver adds the waiver to the messages that Raft sends to transfer leadership.
func (g *Group) attachWaiver(m *raftpb.Message) {
	switch m.GetType() {
	case raftpb.MsgTimeoutNow:
		if l := g.lead; l != nil && l.term == m.GetTerm() {
			// Not l.asked: the transfer may have ended, and a new lease may rest on later requests.
			w := waiver{ring.ReplicaID(m.GetFrom()), l.term, l.floor}
			m.Context = w.append(nil)
		}
	case raftpb.MsgVote:
		if w := &g.promise.carry; bytes.Equal(m.GetContext(), transferContext) && w.term != 0 &&
			w.term+1 == m.GetTerm() {
			m.Context = w.append(bytes.Clone(transferContext))
		}
	}
}

// asker is the leader's side of the promise protocol, for one term.
type asker struct {
	asked uint64 // number of the newest request
	// Promises numbered up to floor do not count, because the lease was given up after requesting
	// them.
	floor uint64
	// A replica may take over only if it answered a request numbered above fresh. See Decline.
	fresh uint64
	// sent records when each recent request was sent.
	sent     [askMemory]time.Duration
	acked    map[ring.ReplicaID]uint64 // the number of each replica's newest promise
	declined map[ring.ReplicaID]bool   // whether that promise declined leadership

	lacked     map[uint64]uint64 // the newest request that may have overtaken a change
	spreadConf uint64            // index of a change stored on all replicas; see noteLacking

	// until caches the result of promisedUntil for the configuration in the field of. known is
	// cleared whenever a promise arrives or is dropped.
	known bool
	until time.Duration
	of    *raftpb.ConfState
}

// askMemory is how many requests are remembered. At one request per heartbeat, they span many times
// a promise's duration.
const askMemory = 32

// requestPromises requests a promise from every replica in the applied configuration, unless
// leadership is being transferred. The lease needs only the voters' promises. Learners are asked
// too, because a learner that is about to stop must not be promoted.
func (g *Group) requestPromises() {
	l := g.lead
	if l == nil {
		return
	}
	// Raft forgets the transfer as soon as it hears of the successor's term. A request sent after
	// that would collect promises that the waiver does not cover, delaying the successor's
	// election.
	if st := g.rn.BasicStatus(); st.LeadTransferee != 0 || st.HardState.GetTerm() != l.term {
		return
	}
	l.asked++ // l.until stays valid, since it depends only on replies
	l.sent[l.asked%askMemory] = g.now
	g.noteLacking()
	self := uint64(g.cfg.Holder.Replica)
	put := func(voters []uint64, but []uint64) {
		for _, v := range voters {
			if v != self && !slices.Contains(but, v) {
				g.pings = append(g.pings, Ping{
					From:   g.cfg.Holder.Replica,
					To:     ring.ReplicaID(v),
					Term:   l.term,
					Number: l.asked,
				})
			}
		}
	}
	put(g.conf.GetVoters(), nil)
	put(g.conf.GetVotersOutgoing(), g.conf.GetVoters())
	put(g.conf.GetLearners(), nil)
}

// notePromise records a follower's promise, or its refusal to lead.
func (g *Group) notePromise(p Ping) {
	l := g.lead
	if l == nil || p.Term != l.term || p.Number > l.asked || p.Number <= l.acked[p.From] {
		return
	}
	if p.Kind == PingDecline && g.rn.BasicStatus().LeadTransferee == uint64(p.From) {
		g.leadRefused(p.From)
		return
	}
	if p.Number <= l.floor {
		return
	}
	l.known = false
	l.acked[p.From] = p.Number
	l.declined[p.From] = p.Kind == PingDecline
	// This answer postdates any outage. If the outage stayed on record, nodes stopping together
	// would each wait for another to take over until their drain time ran out. See
	// MayFindSuccessor.
	delete(l.gone, p.From)
}

// zeroLease gives up the lease by discarding all promises requested so far.
func (g *Group) zeroLease() {
	if l := g.lead; l != nil {
		l.floor = l.asked
		l.known = false
		clear(l.acked)
	}
}

// promisedUntil returns when the clock lease expires. The lease is counted from the send time of
// the newest request for which a majority answered that request or a later one. A joint
// configuration requires a majority in both halves. This replica needs no promise from itself,
// because losing leadership ends the lease before it sends any vote.
func (g *Group) promisedUntil() time.Duration {
	l := g.lead
	// Cache the result: every event needs it, but it changes only once per heartbeat.
	if !l.known || l.of != g.conf {
		l.known, l.until, l.of = true, g.uncachedPromisedUntil(), g.conf
	}
	return l.until
}

func (g *Group) uncachedPromisedUntil() time.Duration {
	l, self := g.lead, uint64(g.cfg.Holder.Replica)
	conf := g.conf
	if !slices.Contains(conf.GetVoters(), self) &&
		!slices.Contains(conf.GetVotersOutgoing(), self) {
		return 0
	}
	number := g.answered()
	switch {
	case number == math.MaxUint64:
		return math.MaxInt64
	case number == 0 || number+askMemory <= l.asked:
		return 0
	}
	return l.sent[number%askMemory] + g.cfg.Timing.Lease()
}

// answered returns the newest request answered by a majority, in both halves if the configuration
// is joint. It returns MaxUint64 if this replica alone forms the majority.
func (g *Group) answered() uint64 {
	l, self := g.lead, uint64(g.cfg.Holder.Replica)
	number := l.ackedBy(g.conf.GetVoters(), self)
	if out := g.conf.GetVotersOutgoing(); len(out) > 0 {
		number = min(number, l.ackedBy(out, self))
	}
	return number
}

// ackedBy returns the highest request number that a majority of the voters has answered, counting
// this replica if it votes.
func (l *leading) ackedBy(voters []uint64, self uint64) uint64 {
	return majority(voters, self, math.MaxUint64,
		func(v uint64) uint64 { return l.acked[ring.ReplicaID(v)] })
}

// answers reports whether a replica answered one of the last three requests without declining. If
// so, it is past its quiet period, and will obey a call to campaign that carries a waiver.
func (l *leading) answers(r ring.ReplicaID) bool {
	n := l.acked[r]
	return n > 0 && n+2 >= l.asked && !l.declined[r]
}

// Ping handles a ping from another replica in the group.
func (g *Group) Ping(now time.Duration, p Ping) {
	g.now = now
	if g.failed != nil {
		return
	}
	if why := g.impossiblePing(&p); why != "" {
		g.refuse(why)
		return
	}
	switch p.Kind {
	case PingRequest:
		g.givePromise(p)
	case PingPromise, PingDecline:
		g.notePromise(p)
	case PingCommitted:
		g.learnCommitted(p)
	}
}
