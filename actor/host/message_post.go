package host

import (
	"errors"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// This file is the loop around a shard's post.Office. It does not use the sender's mailbox: a
// sender that is busy, or waits for the effect of its own message, must not hold the message up.

const (
	// deliveryTime is how long a delivery waits for its answer. The method runs on, and the next
	// delivery finds its receipt.
	deliveryTime = 30 * time.Second
	// saveEvery is the least time between two batches that remove delivered messages. A batch for
	// each message would cost as much as the message.
	saveEvery = 50 * time.Millisecond
)

// stamp numbers the new messages of a batch. It returns what to store, and whether that has any key
// of the office. Call it with the lock held, just before the batch is submitted.
func (s *ownedShard) stamp(writes []shard.Write) (stored []shard.Write, posts bool) {
	for i := range writes {
		if shard.IsPostKey(writes[i].Key) {
			s.work.office.Stamp(writes)
			return post.StripTraces(writes), true
		}
	}
	return writes, false
}

// postApplied lets the messages of batches up to pos leave. Call it with the lock held.
func (s *ownedShard) postApplied(pos uint64) {
	if o := s.work.office; o != nil {
		o.Applied(pos)
		s.dispatch()
	}
}

// pausePost stops or continues deliveries. Call it with the lock held.
func (s *ownedShard) pausePost(paused bool) {
	if o := s.work.office; o != nil {
		o.Pause(paused)
		s.dispatch()
	}
}

// beginPost lets the messages leave that have waited for Options.WorkBegins.
func (h *Host) beginPost() {
	if !h.postWaits.Swap(false) {
		return
	}
	h.each(func(s *ownedShard) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.work.office != nil {
			s.dispatch()
		}
	})
}

func (s *ownedShard) retryMessage(ref post.Ref, at int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.work.office.Retry(ref, at)
	s.dispatch()
}

// dispatch begins the deliveries that may begin. Call it with the lock held.
func (s *ownedShard) dispatch() {
	for !s.over.Load() && !s.h.postWaits.Load() {
		d, ok := s.work.office.Next()
		if !ok {
			s.work.courier.watchSlow()
			return
		}
		job{errand: &errand{&s.work.courier, d}}.assign(s.h)
	}
}

// savePost submits the office's writes, now or soon. Call it with the lock held.
func (s *ownedShard) savePost(out []tenure.Action, now bool) []tenure.Action {
	w := &s.work
	wait := w.saved + saveEvery - s.h.clock()
	for w.office.HasUnsaved() && (now || wait <= 0) && !s.t.IsLost() {
		if ws := w.office.Unsaved(); len(ws) > 0 {
			var busy error
			if out, busy = s.note(out, nil, ws...); busy != nil {
				wait = saveEvery
				break
			}
		}
		w.office.Saved()
		w.saved = s.h.clock()
	}
	if w.office.HasUnsaved() && !w.saving && !s.t.IsLost() {
		w.saving = true
		time.AfterFunc(wait, func() {
			s.mu.Lock()
			w.saving = false
			out := s.savePost(nil, true)
			s.applyLocked(out)
			s.do(out)
		})
	}
	return out
}

// Messages returns how many messages of this node's objects wait, and how many have got a result.
func (h *Host) Messages() (waiting int, delivered uint64) {
	h.each(func(s *ownedShard) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if o := s.work.office; o != nil {
			waiting += o.Len()
		}
	})
	return waiting, h.counts.messagesDelivered.Load()
}

// MessagesWithin returns how many of the latter have stayed within their class, by class.
func (h *Host) MessagesWithin() map[string]uint64 {
	counts := map[string]uint64{}
	for name, cl := range h.classes {
		if n := cl.ownMessages.Load(); n > 0 {
			counts[name] = n
		}
	}
	return counts
}

// DropMessages removes messages of one sender in one batch, and returns how many were waiting. If
// the sender has asked for a reply, it gets the error "dropped". A delivery that is under way may
// still run.
func (h *Host) DropMessages(s ring.ShardID, refs []post.Ref) (dropped int, _ *actor.Error) {
	if len(refs) == 0 {
		return 0, nil
	}
	sh, from := h.open(s), refs[0].From
	if sh == nil {
		return 0, h.elsewhere(from, "this node does not own the object")
	}
	stored := make(map[post.Ref]post.Message, len(refs))
	err := sh.loadWork()
	for i := 0; i < len(refs) && err == nil; i++ {
		var record []byte
		var found bool
		if record, found, err = sh.lease.Get(refs[i].Key()); found {
			stored[refs[i]], err = post.DecodeMessage(record)
		}
	}
	if leaseEnded(err) {
		return 0, h.elsewhere(from, moving)
	} else if err != nil {
		return 0, refused(actor.CodeInternal, from, "cannot read the message: %v", err)
	}
	why := &actor.Error{App: "dropped", Outcome: actor.MayHaveRun,
		Message: "an operator has dropped the message"}
	err = sh.noteDurably(from, func() (ws []shard.Write, _ error) {
		dropped = 0
		for _, ref := range refs {
			m, found := stored[ref]
			removal := sh.work.office.Removal(ref)
			if !found || removal == nil {
				continue
			}
			ws = append(ws, removal...)
			if m.ReplyTo != "" {
				ws = append(ws, m.Reply(from, sh.work.office.Origin(), nil, why).
					Writes(from, dropped)...)
			}
			dropped++
		}
		if dropped == 0 {
			return nil, errNoMessage
		}
		return ws, nil
	}, nil)
	switch {
	case errors.Is(err, errNoMessage):
		return 0, nil
	case err != nil:
		return 0, notRun(err)
	}
	h.counts.messagesDropped.Add(uint64(dropped))
	return dropped, nil
}

var errNoMessage = errors.New("the message does not wait")
