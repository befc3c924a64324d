package group

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// tokenState is the state of a leader's token, which cycles none → granted → open → none. In state
// none, the leader proposes an acquire.
type tokenState uint8

const (
	none    tokenState = iota
	granted            // the fence accepted our acquire, but its entry is not stored yet
	open               // our acquire is stored, so batches may be submitted
)

// leading is the state that a Group keeps while it leads. It lasts for one term.
type leading struct {
	term   uint64
	inStep bool // Raft is being ticked; see Group.inStep
	// caughtUp is true once an entry from this term, and hence every older entry, is decided. Only
	// then does the leader know the newest token, which its acquire must name as Prev.
	caughtUp   bool
	state      tokenState
	token      shard.Token
	epoch      ring.Epoch
	orphaned   bool // see shard.Fence.Orphaned
	askedTick  int  // when an acquire was proposed; 0 if none is pending
	holdUntil  int  // no acquire before this tick, because of a handover
	transferTo ring.ReplicaID

	confTick  int    // when a configuration change was proposed; 0 if none is pending
	confIndex uint64 // index of the last change applied in this term, or 0
	// confAsked is the number of the newest promise request at the time that change was applied.
	// Only replies to later requests prove that a voter applied it too.
	confAsked uint64

	next     uint64  // number of the next batch to propose
	queue    []batch // submitted, not yet proposed
	queued   int     // bytes in queue
	flight   []entry // proposed, not yet applied
	inFlight int     // bytes in flight

	round   confirmRound
	attempt uint32

	mark mark

	heard map[ring.ReplicaID]time.Duration // when each replica last answered in this term
	gone  map[ring.ReplicaID]time.Duration // when each replica was last found unreachable
	asker
}

type batch struct {
	writes []shard.Write
	bytes  int
}

type entry struct {
	last  uint64 // number of its last batch
	bytes int
	tick  int
}

// confirmRound is the newest confirming round requested by the owner.
type confirmRound struct {
	n       uint64
	waiting bool
	tick    int // when it was last sent
}

func (l *leading) grant(t shard.Token, epoch ring.Epoch) {
	*l = leading{
		term:      l.term,
		inStep:    l.inStep,
		caughtUp:  true,
		heard:     l.heard,
		gone:      l.gone,
		attempt:   l.attempt,
		confTick:  l.confTick,
		confIndex: l.confIndex,
		confAsked: l.confAsked,
		asker:     l.asker,
		state:     granted,
		token:     t,
		epoch:     epoch,
		next:      1,
	}
}

func (l *leading) appliedUpTo(pos uint64) {
	n := 0
	for n < len(l.flight) && l.flight[n].last <= pos {
		l.inFlight -= l.flight[n].bytes
		n++
	}
	l.flight = append(l.flight[:0], l.flight[n:]...)
}

// observeRole tracks Raft's role. It creates g.lead when this replica becomes leader in a term, and
// ends the token when that leadership ends for any reason.
func (g *Group) observeRole(ss *raft.SoftState) {
	if g.lead != nil && ((ss != nil && ss.RaftState != raft.StateLeader) || g.lead.term != g.term) {
		g.endToken(lostLeadership)
		g.lead = nil
	}
	if g.lead == nil && ss != nil && ss.RaftState == raft.StateLeader {
		g.lead = &leading{
			term:  g.term,
			heard: make(map[ring.ReplicaID]time.Duration),
			asker: asker{
				acked:    make(map[ring.ReplicaID]uint64),
				declined: make(map[ring.ReplicaID]bool),
			},
			gone: make(map[ring.ReplicaID]time.Duration),
		}
		g.requestPromises()
	}
}

// Suspend ends this replica's token, if any, and prevents it from acquiring another for the given
// number of ticks. The replica remains the leader.
func (g *Group) Suspend(reason string, ticks int) {
	g.endToken(reason)
	if g.lead != nil {
		g.lead.holdUntil = g.ticks + ticks
	}
}

// endToken permanently gives up the current token and discards its queued batches. Batches already
// in flight may still take effect.
func (g *Group) endToken(reason string) {
	l := g.lead
	if l == nil || l.state == none {
		return
	}
	if l.state == open {
		g.dropEvents(l.token)
		g.lost = append(g.lost, Event{Kind: EventLost, Token: l.token, Reason: reason})
	}
	*l = leading{
		term:       l.term,
		inStep:     l.inStep,
		caughtUp:   l.caughtUp,
		heard:      l.heard,
		gone:       l.gone,
		attempt:    l.attempt,
		confTick:   l.confTick,
		confIndex:  l.confIndex,
		confAsked:  l.confAsked,
		asker:      l.asker,
		holdUntil:  l.holdUntil,
		transferTo: l.transferTo,
	}
}

// dropEvents discards the events for an ended token that Ready has not returned yet, since its
// Applied and Confirmed events no longer matter.
func (g *Group) dropEvents(t shard.Token) {
	kept := g.events[:0]
	for _, e := range g.events {
		if e.Token != t {
			kept = append(kept, e)
		}
	}
	g.events = kept
}

func (g *Group) tickLeading() {
	g.ExpireHold(g.now)
	l := g.lead
	if len(l.flight) > 0 && g.ticks-l.flight[0].tick > g.cfg.Timing.CommitTicks {
		g.endToken(lateCommit)
	}
	if l.round.waiting && g.ticks-l.round.tick >= g.cfg.Timing.HeartbeatTicks {
		// Repeat the unanswered round with a new context, because Raft may have dropped the old one
		// for good.
		g.sendRound()
	}
	if (g.ticks+g.cfg.Ticks)%g.cfg.Timing.HeartbeatTicks == 0 {
		g.requestPromises()
		if g.stalled {
			g.stepAside()
		}
		g.retreatIfSick()
	}
	g.ChangeConf()
}

// canPropose reports whether propose would do anything.
func (g *Group) canPropose() bool {
	l := g.lead
	if l == nil {
		return false
	}
	if l.state == none {
		return g.mayAcquire()
	}
	return l.state == open && len(l.queue) > 0 && l.inFlight < g.cfg.Limits.InFlight
}

func (g *Group) mayAcquire() bool {
	l := g.lead
	retry := l.askedTick == 0 || g.ticks-l.askedTick > g.cfg.Timing.HeartbeatTicks
	return l.caughtUp && retry && g.ticks >= l.holdUntil
}

// propose proposes an acquire if there is no token, and the queued batches otherwise.
func (g *Group) propose() {
	l := g.lead
	if l == nil {
		return
	}
	if l.state == none && g.mayAcquire() {
		l.askedTick = max(g.ticks, 1)
		_ = g.rn.Propose(shard.AppendAcquire(nil, shard.Acquire{
			Prev:   g.fence.Token,
			Term:   l.term,
			Epoch:  max(g.epoch, g.fence.Epoch),
			Holder: g.cfg.Holder,
		})) // if Raft drops it, it is proposed again after a heartbeat interval
		return
	}
	for l.state == open && len(l.queue) > 0 && l.inFlight < g.cfg.Limits.InFlight {
		g.proposeEntry()
	}
}

// proposeEntry combines queued batches into one entry and proposes it. If Raft drops the entry, the
// token ends, because later batches must not take effect without the earlier ones.
func (g *Group) proposeEntry() {
	l := g.lead
	n, size := 0, 0
	for n < len(l.queue) && (n == 0 || size+l.queue[n].bytes <= g.cfg.Limits.Entry) {
		size += l.queue[n].bytes
		n++
	}
	// Raft copies what is proposed, so one buffer serves all entries.
	buf := slices.Grow((*g.cfg.Scratch)[:0], size+32)
	*g.cfg.Scratch = buf
	buf = shard.AppendBatchHead(buf, l.token, l.next, uint32(n))
	buf = appendWrites(buf, l.queue[:n], g.cfg.MergeWrites)
	l.queue = slices.Delete(l.queue, 0, n)
	l.queued -= size
	l.next += uint64(n)
	g.proposed++
	l.flight = append(l.flight, entry{last: l.next - 1, bytes: size, tick: g.ticks})
	l.inFlight += size
	if err := g.rn.Propose(buf); err != nil {
		g.endToken("a batch was dropped before it was replicated")
	}
}

// Commit submits one batch under a token, taking ownership of writes. See [shard.Lease].
//
// Commit never refuses a batch while the token is open, because the lease already checked
// Limits.Queue and numbered the batch. If Commit refused it, the next batch would take its number,
// and acknowledging that number would release replies whose writes were never stored.
func (g *Group) Commit(t shard.Token, writes []shard.Write) error {
	l := g.lead
	if l == nil || l.state != open || l.token != t {
		return shard.ErrTokenEnded
	}
	size := 0
	for i := range writes {
		size += shard.WriteSize(&writes[i])
	}
	l.queue = append(l.queue, batch{writes: writes, bytes: size})
	l.queued += size
	return nil
}

// Confirm starts confirming round n for a token. Rounds must be ascending, and a newer round
// replaces an older one.
func (g *Group) Confirm(t shard.Token, n uint64) {
	l := g.lead
	if l == nil || l.state != open || l.token != t || n <= l.round.n {
		return
	}
	l.round = confirmRound{n: n, waiting: true}
	g.sendRound()
}

func (g *Group) sendRound() {
	if !g.stillLeads() {
		return // the next Ready ends the token, and the round with it
	}
	l := g.lead
	l.attempt++
	l.round.tick = g.ticks
	ctx := make([]byte, 0, 20)
	ctx = binary.BigEndian.AppendUint64(ctx, uint64(l.token))
	ctx = binary.BigEndian.AppendUint64(ctx, l.round.n)
	ctx = binary.BigEndian.AppendUint32(ctx, l.attempt) // makes each context unique for Raft
	g.rn.ReadIndex(ctx)
}

// confirmed handles a majority's answer to a round. The answer proves that this replica still led
// when the round started, so no newer owner can have acknowledged anything before then. The read
// index in the answer is not needed, because everything acknowledged under this token is already
// applied here.
func (g *Group) confirmed(ctx []byte) {
	l := g.lead
	if l == nil || l.state != open || len(ctx) != 20 ||
		shard.Token(binary.BigEndian.Uint64(ctx)) != l.token {
		return
	}
	n := binary.BigEndian.Uint64(ctx[8:])
	if n >= l.round.n {
		l.round.waiting = false
	}
	g.events = append(g.events, Event{Kind: EventConfirmed, Token: l.token, Pos: n})
}

const (
	lostLeadership = "leadership was lost"
	lateCommit     = "a batch was not committed in time"
)

// MayLackMajority reports whether reason is one for which a token ends when its group has no
// majority.
func MayLackMajority(reason string) bool { return reason == lostLeadership || reason == lateCommit }

// HandedOver is the reason given when HandOver ends a token.
const HandedOver = "handed over"

// HandOver passes the shard to another voter: it proposes a release, and transfers leadership once
// the release is applied. This replica does not acquire again for two election timeouts. HandOver
// returns false if there is no open token.
func (g *Group) HandOver(to ring.ReplicaID) bool {
	l := g.lead
	if !g.stillLeads() || l.state != open {
		return false
	}
	for len(l.queue) > 0 && l.state == open {
		g.proposeEntry()
	}
	if l.state != open {
		return false
	}
	token, seq := l.token, l.next
	l.holdUntil = g.ticks + 2*g.cfg.Timing.ElectionTicks
	l.transferTo = to
	g.endToken(HandedOver)
	_ = g.rn.Propose(shard.AppendRelease(nil, token, seq))
	return true
}

// released is called when the fence accepts a release. Only then does a handover transfer
// leadership.
func (g *Group) released() {
	if l := g.lead; l != nil && l.transferTo != 0 {
		g.TransferLeader(l.transferTo)
		l.transferTo = 0
	}
}

// TransferLeader transfers leadership without a release, as when an operator or a test forces it.
// If Raft drops batches during the transfer, the token ends. TransferLeader does nothing unless
// this replica leads.
func (g *Group) TransferLeader(to ring.ReplicaID) {
	if g.stillLeads() {
		g.zeroLease()
		g.rn.TransferLeader(uint64(to))
	}
}

// quorumHeard returns the latest time at or after which a majority was heard from. A joint
// configuration requires a majority in both halves. The result is MaxInt64 if this replica alone
// forms the majority.
func (l *leading) quorumHeard(conf *raftpb.ConfState, self uint64) time.Duration {
	at := l.heardBy(conf.GetVoters(), self)
	if out := conf.GetVotersOutgoing(); len(out) > 0 {
		at = min(at, l.heardBy(out, self))
	}
	return at
}

func (l *leading) heardBy(voters []uint64, self uint64) time.Duration {
	return majority(voters, self, math.MaxInt64, func(v uint64) time.Duration {
		if at, ok := l.heard[ring.ReplicaID(v)]; ok {
			return at
		}
		return math.MinInt64 / 2
	})
}

// majority returns the highest value that a majority of the voters has reached. If self is a voter,
// it counts as having reached every value, and if it alone forms the majority, the result is most.
func majority[T cmp.Ordered](voters []uint64, self uint64, most T, of func(uint64) T) T {
	need := len(voters)/2 + 1
	var room [16]T
	seen := room[:0]
	for _, v := range voters {
		if v == self {
			need--
			continue
		}
		value := of(v)
		i := len(seen)
		seen = append(seen, value)
		for ; i > 0 && seen[i-1] < value; i-- {
			seen[i] = seen[i-1]
		}
		seen[i] = value
	}
	if need == 0 {
		return most
	}
	return seen[need-1]
}
