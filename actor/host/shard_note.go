package host

import (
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
		if out, err = s.commit(out, writes); err != nil {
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
	wait := make(chan tenure.Why, 1)
	for full := new(spaceWait); ; {
		var buf acts
		s.mu.Lock()
		ws, err := plan()
		if err != nil {
			s.mu.Unlock()
			return err
		}
		out, err := s.note(buf[:0], wait, ws...)
		if err == nil {
			if submitted != nil && !s.t.IsLost() {
				submitted()
			}
			s.applyLocked(out)
			s.do(out)
			break
		}
		space := s.awaitSpace()
		s.mu.Unlock()
		if err := full.wait(nil, s.h.opts.CommitTimeout, space); err != nil {
			return err
		}
	}
	if why := <-wait; why != 0 { // a batch is always applied, or its token lost
		return s.h.elsewhere(id, moving)
	}
	return nil
}
