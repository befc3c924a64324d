package group

import (
	"cmp"
	"time"

	"github.com/ringfence/ringfence/store/shard"
)

// A restore point (a "moment" in code) consists of one position in each shard's log, all describing
// the same instant. The backup writer marks every group, and lifts the marks once it has collected
// all the positions. Between mark and lift, a group is on hold: it reports no batch as applied, so
// the owner's output gate releases nothing that depends on a later entry. "Restore points" in
// node/README.md explains why this is enough.
//
// Only EventApplied needs to wait. A confirming round or the clock lease releases only replies
// whose batches were already reported. Later batches are readable through the lease, but only the
// object that wrote a batch reads it, and that object's replies wait for the report.

// A Round identifies one attempt to take a restore point.
type Round struct {
	Token  shard.Token // the system shard's token, under which the writer runs
	Number uint64      // incremented by the writer for each attempt
}

// After reports whether r is a later round than o.
func (r Round) After(o Round) bool {
	return cmp.Or(cmp.Compare(r.Token, o.Token), cmp.Compare(r.Number, o.Number)) > 0
}

// MarkState describes how far a mark has progressed.
type MarkState uint8

const (
	MarkVoid      MarkState = iota // there is no such mark, or it can no longer be confirmed
	MarkHeld                       // the group is on hold
	MarkLifted                     // the group is waiting for a majority
	MarkConfirmed                  // nothing after the mark was revealed to anyone before the lift
)

// mark is the newest mark under a token. It ends with the token, because the next owner reads and
// reveals the held batches, even if that owner is this replica again.
type mark struct {
	round Round
	state MarkState     // never MarkConfirmed; see Group.MarkState
	until time.Duration // when the hold expires
	pos   uint64        // the last batch applied but not reported, or 0
	asked uint64        // the last promise request before the lift
}

// Position returns the last entry that the fence has decided, and the fence after it. The entry is
// committed and stored on this replica.
func (g *Group) Position() shard.Position {
	return shard.Position{Index: g.decided, Fence: g.fence}
}

// Mark returns the group's position and puts the group on hold. ok is false if there is no open
// token, or if r is not later than the previous round. If a repeated mark started a second hold,
// that hold would confirm the first one's position, even though replies were sent in between.
func (g *Group) Mark(now time.Duration, r Round) (p shard.Position, ok bool) {
	return g.MarkFor(now, r, g.cfg.Timing.Hold())
}

// MarkFor is like Mark, but the hold expires after limit instead of Timing.Hold.
func (g *Group) MarkFor(now time.Duration, r Round, limit time.Duration) (p shard.Position,
	ok bool) {
	g.now = now
	if !r.After(g.round) {
		return p, false
	}
	g.round = r
	l := g.lead
	if l == nil || l.state != open {
		return p, false
	}
	g.endHold(MarkVoid) // consecutive marks must not add up to one long hold
	l.mark = mark{round: r, state: MarkHeld, until: now + limit}
	return g.Position(), true
}

// Lift ends a round's hold and immediately requests promises. [Group.MarkState] reports the
// outcome.
func (g *Group) Lift(now time.Duration, r Round) {
	g.now = now
	if r.After(g.round) {
		g.round = r // the lift overtook its mark, which must not start a useless hold
	}
	l := g.lead
	if l == nil || l.mark.round != r || l.mark.state != MarkHeld {
		return
	}
	g.endHold(MarkLifted)
	l.mark.asked = l.asked
	g.requestPromises()
}

// ExpireHold ends a hold that has reached its time limit, so that calls continue without waiting
// for the writer. This voids the mark, because replies are sent while other groups may still be
// unmarked. Tick also calls ExpireHold.
func (g *Group) ExpireHold(now time.Duration) {
	g.now = now
	l := g.lead
	if l == nil || l.mark.state != MarkHeld || now < l.mark.until {
		return
	}
	g.endHold(MarkVoid)
}

func (g *Group) endHold(next MarkState) {
	m := &g.lead.mark
	m.state = next
	if m.pos != 0 {
		g.reportApplied(m.pos)
		m.pos = 0
	}
}

// reportApplied tells the owner that its batches up to pos are applied, or defers the report while
// the group is on hold.
func (g *Group) reportApplied(pos uint64) {
	l := g.lead
	if l.mark.state == MarkHeld {
		l.mark.pos = pos
		return
	}
	g.events = append(g.events, Event{Kind: EventApplied, Token: l.token, Pos: pos})
}

// MarkState returns the state of a round's mark.
//
// A mark is confirmed once a majority answers a promise request sent after the lift. That majority
// was still in this term, so no later owner can have been elected before the lift. Without this
// check, a partitioned owner would confirm a position missing writes that its successor
// acknowledged. The lease is no substitute, since it either trusts clocks or proves nothing.
func (g *Group) MarkState(r Round) MarkState {
	l := g.lead
	if l == nil || l.mark.round != r {
		return MarkVoid
	}
	if l.mark.state == MarkLifted && g.answered() > l.mark.asked {
		return MarkConfirmed
	}
	return l.mark.state
}
