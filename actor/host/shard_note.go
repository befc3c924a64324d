package host

import (
	"errors"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/store/shard"
)

// note submits writes that belong to no event. If waiter is not nil, it wakes when they are applied
// or the token is lost. Call note with the lock held. The only error is ErrBusy.
func (s *ownedShard) note(out []tenure.Action, waiter any,
	writes ...shard.Write) ([]tenure.Action, error) {
	if !s.t.IsLost() {
		var err error
		if out, err = s.commit(out, nil, writes, nil); err != nil {
			return out, err
		}
	}
	switch {
	case !s.t.IsLost():
		out = s.t.Note(out, waiter)
	case waiter != nil:
		out = append(out, tenure.Action{Kind: tenure.ActWake, Waiter: waiter, Why: tenure.WhyMoved})
	}
	return out, nil
}

// noteDurably submits writes about an object that it does not read, and waits until they are
// applied. They do not pass the mailbox, where a long event would hold them up. plan and submitted
// run under the lock.
func (s *ownedShard) noteDurably(id actor.ID, plan func() ([]shard.Write, error),
	submitted func()) error {
	submit := func(waiter any) ([]tenure.Action, error) {
		ws, err := plan()
		if err != nil {
			return nil, err
		}
		out, err := s.note(nil, waiter, ws...)
		if err == nil && submitted != nil && !s.t.IsLost() {
			submitted()
		}
		return out, err
	}
	return s.submitDurably(id, nil, s.h.opts.CommitTimeout, submit)
}

// submitDurably calls submit under the lock, and again within limit while the lease has no room.
// Then it waits for the waiter, which always wakes: a batch is applied, or its token lost. deadline
// may be nil. It ends both waits.
func (s *ownedShard) submitDurably(id actor.ID, deadline <-chan struct{}, limit time.Duration,
	submit func(waiter any) ([]tenure.Action, error)) error {
	wait := make(chan tenure.Why, 1)
	for full := new(spaceWait); ; {
		s.mu.Lock()
		out, err := submit(wait)
		if err == nil {
			s.applyLocked(out)
			s.do(out)
			break
		}
		space := s.awaitSpace()
		s.mu.Unlock()
		if errors.Is(err, shard.ErrTooLarge) {
			return tooLarge(id)
		} else if !errors.Is(err, shard.ErrBusy) {
			return err
		} else if err := full.wait(deadline, limit, space); err != nil {
			return err
		}
	}
	select {
	case why := <-wait:
		if why != 0 {
			return s.h.elsewhere(id, moving)
		}
		return nil
	case <-deadline:
		return lateError(id)
	}
}
