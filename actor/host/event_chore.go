package host

import (
	"slices"

	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/store/shard"
)

// chore is an event that writes an object's records, and runs no code of the class. It passes the
// mailbox, so that no other event has unsubmitted writes to them, and cached values stay right.
type chore struct {
	Call
	plan func(*run) ([]shard.Write, error)
	// revise, if set, turns the planned writes into the batch. The shard's lock is held from then
	// until the batch is submitted, so its checks still hold. It runs again if the lease is busy.
	revise func(*run, []shard.Write) []shard.Write
	// noteSubmitted, if set, runs under the same hold of the lock, after the batch is submitted.
	noteSubmitted func(*run)
	writes        []shard.Write
}

// deliverChore delivers the chore of an operator. The channel receives its result. A chore that
// weighs no bytes passes the limits of the mailbox.
func (s *ownedShard) deliverChore(c *chore, bytes int) <-chan *Result {
	done := make(chan *Result, 1)
	c.Respond = func(res *Result) { done <- res }
	r := &run{call: &c.Call, kind: c, class: s.h.classOrNone(c.Object.Class), s: s}
	r.Event = tenure.Event{Object: c.Object, Bytes: bytes, Free: bytes == 0, Data: r}
	s.h.bytes.Add(int64(bytes))
	if a, next := s.deliver(r); next != nil {
		s.h.spawn(a, next)
	}
	return done
}

func (c *chore) execute(r *run) ending {
	var err error
	if c.writes, err = c.plan(r); err == errRetire {
		return retired
	} else if err != nil {
		return r.fail(skipped, notRun(err))
	}
	// Only imports and rewinds store data in a chore. All others must go on when space is short.
	if (spacing{r}).applies() && slices.ContainsFunc(c.writes, storesData) {
		return r.fail(skipped, noSpaceRefusal(r.Object))
	}
	return returned
}

func (c *chore) planned() []shard.Write { return c.writes }

func (c *chore) lastBatch(r *run, _ []shard.Write) []shard.Write {
	r.unconfirmed = false
	if c.revise != nil {
		return c.revise(r, c.writes)
	}
	return c.writes
}

func (c *chore) submitted(r *run) {
	if c.noteSubmitted != nil {
		c.noteSubmitted(r)
	}
}
