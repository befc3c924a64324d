package replica

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/store/shard"
)

// Round names one try of a backup's writer to take a moment. group/moment.go has the rules.
type Round = group.Round

// ErrOldRound means that this node has already seen that round, or a later one.
var ErrOldRound = errors.New("replica: this node has seen that round of the backup, or a later one")

// holds is the driver's part of the newest round. Only the driver's goroutine uses it.
type holds struct {
	round        Round // kept here too, because a group that starts again forgets its own
	began, ended time.Duration
	limit        time.Duration
	holding      bool
	timer        *time.Timer // ends the holds on time: ticks are too far apart
	lifts        []lift      // calls of Lift that wait for majorities
}

type lift struct {
	round Round
	until time.Duration
	held  time.Duration
	done  chan<- lifted
}

type lifted struct {
	confirmed []ring.ShardID
	held      time.Duration
}

// HoldLimit is how long a mark holds replies back if no lift comes.
func (d *Driver) HoldLimit() time.Duration { return d.cfg.Timing.Hold() }

// Positions returns the positions of the shards that this node owns, and holds nothing. Safe from
// any goroutine.
func (d *Driver) Positions(ctx context.Context) (map[ring.ShardID]shard.Position, error) {
	all := map[ring.ShardID]shard.Position{}
	if err := d.on(ctx, func() error {
		for s, m := range d.shards {
			if m.lease != nil {
				all[s] = m.g.Position()
			}
		}
		return nil
	}); err != nil {
		return nil, err // the driver may still write to all
	}
	return all, nil
}

// shards yields the groups that run here, but for the system shard.
func (d *Driver) shards(yield func(ring.ShardID, *member) bool) {
	for _, m := range d.order {
		if s, ok := m.id.Shard(); ok && !m.halted && !yield(s, m) {
			return
		}
	}
}

// Mark is Positions, but these shards then hold their replies until Lift, or for limit. It
// returns ErrOldRound unless r is later than every round before. A process forgets its rounds when
// it ends, so never send a mark again whose answer has arrived. Safe from any goroutine.
func (d *Driver) Mark(ctx context.Context, r Round,
	limit time.Duration) (map[ring.ShardID]shard.Position, error) {
	all := map[ring.ShardID]shard.Position{}
	if err := d.on(ctx, func() error {
		if ctx.Err() != nil {
			return context.Cause(ctx) // nobody waits for the positions
		}
		return d.mark(r, limit, all)
	}); err != nil {
		return nil, err // the driver may still write to all
	}
	return all, nil
}

func (d *Driver) mark(r Round, limit time.Duration, all map[ring.ShardID]shard.Position) error {
	h, now := &d.holds, d.now()
	if !r.After(h.round) {
		return ErrOldRound
	}
	for s, m := range d.shards {
		if p, ok := m.g.MarkFor(now, r, limit); ok {
			all[s], m.kept.marked = p, p.Index
			d.enqueue(m)
		}
	}
	h.round = r
	h.began = now
	h.ended = now
	h.limit = limit
	h.holding = len(all) > 0
	if h.timer == nil {
		h.timer = time.AfterFunc(limit, func() {
			d.inbox.call(func() { d.expireHolds(d.now()) })
		})
	} else {
		h.timer.Reset(limit)
	}
	return nil
}

func (d *Driver) expireHolds(now time.Duration) {
	h := &d.holds
	if !h.holding || now < h.began+h.limit {
		return
	}
	h.holding, h.ended = false, now
	for _, m := range d.shards {
		m.g.ExpireHold(now)
		d.enqueue(m)
	}
}

// Lift ends the holds of a round. It returns the shards whose marks are confirmed, in ascending
// order, and how long they held. It waits until each mark is confirmed or void, for two election
// timeouts at most; replies do not wait for that. Safe from any goroutine.
func (d *Driver) Lift(ctx context.Context, r Round) (confirmed []ring.ShardID, held time.Duration,
	err error) {
	done := make(chan lifted, 1) // the caller may have given up
	d.inbox.call(func() { d.lift(r, done) })
	select {
	case l := <-done:
		return l.confirmed, l.held, nil
	case <-ctx.Done():
		return nil, 0, context.Cause(ctx)
	}
}

func (d *Driver) lift(r Round, done chan<- lifted) {
	h, now := &d.holds, d.now()
	if h.round != r {
		if r.After(h.round) && !h.holding { // the lift has overtaken its mark
			h.round, h.began, h.ended = r, now, now
		}
		done <- lifted{}
		return
	}
	if h.holding {
		h.holding, h.ended = false, now
		h.timer.Stop()
	}
	for _, m := range d.shards {
		if m.lease != nil {
			m.guard(func() { m.g.Lift(now, r) })
			d.enqueue(m)
		}
	}
	h.lifts = append(h.lifts, lift{r, now + 2*d.cfg.Timing.Election(), h.ended - h.began, done})
}

// answerLifts answers the calls of Lift that have nothing more to wait for.
func (d *Driver) answerLifts(now time.Duration) {
	d.holds.lifts = slices.DeleteFunc(d.holds.lifts, func(l lift) bool {
		var confirmed []ring.ShardID
		for s, m := range d.shards {
			switch state := m.g.MarkState(l.round); {
			case state == group.MarkConfirmed:
				confirmed = append(confirmed, s)
			case state == group.MarkLifted && now < l.until:
				return false
			}
		}
		l.done <- lifted{confirmed, l.held}
		return true
	})
}
