package host

import (
	"errors"
	"math/rand/v2"
	"slices"

	"github.com/ringfence/ringfence/actor/host/internal/ticket"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/store/shard"
)

// This file has what an operator's change does to schedules, messages, expiry and index entries.

// workWrites returns the writes that store the work of c. erased says that the same batch removes
// all that the object has.
//
// Work is held from the object's first part to its last, and with c.Hold beyond that. Otherwise its
// messages would leave, and its expiry would delete it, while it is half stored.
func (b *instance) workWrites(r *run, c *Content, erased bool) ([]shard.Write, error) {
	o, hold := r.work(), work.EndHold
	if erased {
		o.Reader = nil
	}
	switch waits := c.Hold || c.continues(); {
	case waits && c.Work.Fires():
		hold = work.SetHold
	case waits && c.Follows:
		hold = work.KeepHold
	}
	for i := range c.Work.Schedules {
		c.Work.Schedules[i].Nonce = rand.Uint64()
	}
	ws, err := o.Import(&c.Work, hold, b.s.work.office.Origin(), nowMilli())
	if c.Work.NeedsUses() && !r.usesWork() {
		ws = append(ws, shard.Write{Key: shard.UsesKey(b.id().Class), Value: []byte{}})
	}
	return ws, b.workFailed(err)
}

// waiting returns how many messages of the object wait.
func (b *instance) waiting() int {
	b.s.mu.Lock()
	defer b.s.mu.Unlock()
	return b.s.work.office.Waiting(b.id())
}

// pauseWork returns the writes that hold the object's work back, if it has any.
func (b *instance) pauseWork(r *run) ([]shard.Write, error) {
	if fires, err := r.work().Fires(); err != nil || !fires && b.waiting() == 0 {
		return nil, b.workFailed(err)
	}
	return r.work().Hold(), nil
}

// sameWork reports whether the object has the work that c says.
func (b *instance) sameWork(r *run, c *work.Contents, first bool) (same bool, err error) {
	if !first && !c.Any() {
		return true, nil
	}
	if c.NeedsUses() || c.SchedulesBefore > 0 || r.usesWork() {
		if same, err = r.work().Matches(c, first); !same || err != nil {
			return false, b.workFailed(err)
		}
	}
	if len(c.Messages)+c.MessagesBefore == 0 {
		return !c.Ends(first) || b.waiting() == 0, nil
	}
	same, err = post.Matches(b.s.lease, b.id(), c.MessagesBefore, c.Messages, c.Ends(first))
	return same, b.workFailed(err)
}

// halfSchedules returns the removal of the schedules that an unfinished rewind has written. They
// lack their head, so work.Object.Removal does not see them.
func (b *instance) halfSchedules(r *run) ([]shard.Write, error) {
	if !b.s.knownClosed(b.id()) {
		return nil, nil
	}
	if _, whole, err := r.work().Get(r.work().SchedulesKey()); whole || err != nil {
		return nil, err
	}
	prefix := shard.MetaKey(b.id().Class, b.id().Key, shard.MetaSchedules)
	if found, err := b.stored(prefix, shard.PrefixEnd(prefix), 1); len(found) == 0 {
		return nil, err
	}
	return []shard.Write{b.removal(prefix)}, nil
}

// dropAtOnce is how many messages one batch removes in makeRoom. It fits with the longest names.
const dropAtOnce = 512

var errRoom = errors.New("the rest fits into the batch")

// makeRoom prepares the batch that deletes the object with its messages. Each of their keys has the
// object's name, so with a long one they do not fit. The newest then go first, in batches of their
// own. Otherwise such an object could never be deleted.
func (e *edit) makeRoom(r *run) error {
	s := r.s
	var buf acts
	s.mu.Lock()
	out := s.savePost(buf[:0], true) // the office no longer lists those that are done
	s.applyLocked(out)
	s.do(out)
	for instanceOf(r.a).waiting() > 0 {
		err := s.noteDurably(r.Object, func() ([]shard.Write, error) {
			size := lastRecordsBytes // for messages that fail meanwhile
			for _, w := range slices.Concat(e.plan.writes, s.work.office.RemovalOfAll(r.Object)) {
				size += shard.WriteSize(&w)
			}
			ws := s.work.office.RemovalOfNewest(r.Object, dropAtOnce)
			if size <= shard.MaxBatchBytes || len(ws) == 0 ||
				e.book.Judge(r.Object, e.Ticket, s.h.clock()) != ticket.Valid {
				return nil, errRoom
			}
			return ws, nil
		}, nil)
		if errors.Is(err, errRoom) {
			break
		} else if err != nil {
			return err
		}
	}
	return nil
}
