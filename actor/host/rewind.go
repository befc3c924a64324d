package host

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/internal/contents"
	"github.com/ringfence/ringfence/actor/host/internal/ticket"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/store/shard"
)

// Rewinding gives one rewind access to its object, under one token. The host knows no backup: the
// caller brings the data, and takes the steps in order. Each step returns when it is durable.
type Rewinding struct {
	s    *ownedShard
	book *ticket.Book
	id   actor.ID
	rec  shard.Rewind // its cluster and ticket name the rewind
}

// Errors of the steps of a rewind. After either, the step has not taken effect.
var (
	ErrVoid = errors.New("the ticket has ended")
	// ErrReplaced means that the object's record is no longer that of this rewind.
	ErrReplaced = errors.New("the object was deleted or rewound by another command meanwhile")
)

// Rewinding returns the access for the rewind that rec names.
func (h *Host) Rewinding(s ring.ShardID, id actor.ID, rec shard.Rewind) (*Rewinding, *actor.Error) {
	sh, book, failed := h.book(s, id)
	if failed != nil {
		return nil, failed
	}
	if err := sh.loadClosed(); leaseEnded(err) {
		return nil, h.elsewhere(id, moving)
	} else if err != nil {
		return nil, refused(actor.CodeInternal, id, "cannot read the closed objects: %v", err)
	}
	return &Rewinding{sh, book, id, rec}, nil
}

// Object returns the object that the rewind changes.
func (w *Rewinding) Object() actor.ID { return w.id }

// Token returns the owner's token.
func (w *Rewinding) Token() shard.Token { return w.s.lease.Token() }

// Lost reports whether the token has ended.
func (w *Rewinding) Lost() bool { return w.s.over.Load() }

// Stored returns a reader of what the shard has applied.
func (w *Rewinding) Stored() shard.Reader { return w.s.lease }

func (w *Rewinding) ticket() Ticket { return Ticket{Token: w.rec.Token, Number: w.rec.Number} }

// Record returns the object's record, and whether it is that of this rewind.
func (w *Rewinding) Record() (rec shard.Rewind, mine bool) {
	rec, ok := w.s.closed.get(w.id)
	return rec, ok && rec.Same(w.rec)
}

// Judge returns "" while the ticket is valid, and gives it at least life more. Otherwise it returns
// Void, Unknown, or Done if the ticket has closed the object.
func (w *Rewinding) Judge(life time.Duration) (Outcome, *actor.Error) {
	w.s.mu.Lock()
	defer w.s.mu.Unlock()
	now := w.s.h.clock()
	switch verdict := w.book.Judge(w.id, w.ticket(), now); verdict {
	case ticket.Valid:
		w.book.Extend(w.id, now+life)
		return "", nil
	case ticket.Ahead:
		return "", w.s.h.elsewhere(w.id, moving)
	default:
		return outcomes[verdict], nil
	}
}

// Cancel ends the ticket, if it is valid.
func (w *Rewinding) Cancel() {
	w.s.mu.Lock()
	defer w.s.mu.Unlock()
	w.book.Cancel(w.id, w.ticket())
}

// Result returns what Finish or Abandon has stored with the receipt. ok is false if the applied
// state has no receipt of the ticket.
func (w *Rewinding) Result() (result []byte, ok bool, err error) {
	return ticket.Result(w.s.lease, w.ticket())
}

// Close closes the object, if the ticket is valid. record returns the record to store. It gets the
// one that the object has, if any, and runs under the shard's lock.
func (w *Rewinding) Close(record func(old *shard.Rewind) (shard.Rewind, error)) error {
	if w.s.gaugeSpace() == shard.SpaceShort { // the object would be emptied, and stay closed
		return noSpaceRefusal(w.id)
	}
	return w.s.noteDurably(w.id, func() ([]shard.Write, error) {
		if w.book.Judge(w.id, w.ticket(), w.s.h.clock()) != ticket.Valid {
			return nil, ErrVoid
		}
		var old *shard.Rewind
		if rec, ok := w.s.closed.get(w.id); ok {
			old = &rec
		}
		rec, err := record(old)
		return append(w.book.Receipt(w.ticket()), w.recordWrite(&rec)), err
	}, func() { w.book.Use(w.id, w.ticket()) })
}

// Settle waits until the events of the closed object have ended, or resets it after limit. It drops
// the activation. When it returns, all that the object has ever submitted is applied.
func (w *Rewinding) Settle(ctx context.Context, limit time.Duration) error {
	if err := w.drain(ctx, time.Now(), limit); err != nil {
		return err
	}
	return w.flush()
}

// drain is the first half of Settle. The limit counts from began.
func (w *Rewinding) drain(ctx context.Context, began time.Time, limit time.Duration) error {
	for s := w.s; ; {
		s.evictObject(w.id)
		s.mu.Lock()
		a := s.t.Find(w.id)
		s.mu.Unlock()
		if _, mine := w.Record(); a == nil || !mine {
			return nil
		}
		if time.Since(began) >= limit {
			instanceOf(a).reset(&actor.Error{Code: actor.CodeAborted, Outcome: actor.Ran,
				Remote: true, Reset: true, Object: w.id, Message: "the object was reset for a " +
					"rewind: its event did not end within " + limit.String()})
			return nil
		}
		if sleep.For(ctx, evictPause) != nil {
			return context.Cause(ctx)
		}
	}
}

// flush waits until all that the shard has submitted is applied. After a reset, replies of earlier
// events still wait for their batches. This one follows them.
func (w *Rewinding) flush() error {
	return w.s.noteDurably(w.id, func() ([]shard.Write, error) {
		rec, mine := w.Record()
		if !mine {
			return nil, ErrReplaced
		}
		return []shard.Write{w.recordWrite(&rec)}, nil
	}, nil)
}

// Abandon opens an object whose data is untouched, and stores result with the receipt.
func (w *Rewinding) Abandon(result []byte) error {
	return w.s.noteDurably(w.id, func() ([]shard.Write, error) {
		if rec, mine := w.Record(); !mine || rec.Undo != "" {
			return nil, ErrReplaced
		}
		return w.opening(result), nil
	}, nil)
}

// Clear adds the undo to the record and deletes the object, in one batch. Its sockets close.
func (w *Rewinding) Clear(undo string) error {
	defer w.s.dropEmptySockets(w.id)
	return w.step(&objectReplaced, func(o *contents.Object) ([]shard.Write, error) {
		// Otherwise doctor would report the failure of a rewound run until its next pass.
		w.s.recovers(failingKey{id: w.id, kind: KindFlow})
		ws, err := o.Deletion()
		if o.Importing {
			ws = append(ws, shard.Write{Key: shard.ImportKey(w.id.Class, w.id.Key), Delete: true})
		}
		if err == nil {
			ws, err = w.keepPromise(ws, undo)
		}
		rec := w.rec
		rec.Undo = undo
		return append(ws, w.recordWrite(&rec)), err
	}, nil)
}

// Write stores one batch of the object's storage, pages, schedules and replies. It must have one
// write for each key, and ranges before all others. The host owns ws afterwards.
func (w *Rewinding) Write(ws []shard.Write) error {
	ws = withoutCloses(w.id, ws)
	return w.step(nil, func(*contents.Object) ([]shard.Write, error) { return ws, nil }, nil)
}

// Finish stores the alarm, the state version and the time of the rewind, and opens the object, in
// one batch. work is what work.Object.Reinstate has returned. It stores result with the receipt.
func (w *Rewinding) Finish(al *alarm.Record, version int, work []shard.Write, result []byte) error {
	defer indexer{w.s}.correctEntry(w.id, func() {})
	return w.step(nil, func(o *contents.Object) ([]shard.Write, error) {
		ws, err := o.StateWrites(&Content{Alarm: al, Version: version}, nil)
		if err != nil {
			return nil, err
		}
		sweep, err := o.Work.ResumeSweeps(o.Now)
		if err != nil {
			return nil, err
		}
		ws = slices.Concat(ws, work, sweep)
		if len(work) > 0 && !o.Uses {
			ws = append(ws, shard.Write{Key: shard.UsesKey(w.id.Class), Value: []byte{}})
		}
		if o.Waiting == 0 { // nothing is left of what an import has held
			hold, err := o.Work.DropHold()
			ws = append(ws, hold...)
			if err != nil {
				return nil, err
			}
		}
		// A copy is held. Its constructor would otherwise set alarms and schedules, and the copy
		// would act beside its source.
		if w.rec.From != "" {
			ws = append(ws, holdCopy(w.id, o.Now))
		}
		// The time must grow whatever this owner's clock says, because tokens of locks rest on it.
		at, own := time.Now(), shard.MetaKey(w.id.Class, w.id.Key, shard.MetaRestored)
		for _, key := range [][]byte{own, shard.RestoredKey()} {
			raw, _, err := w.s.lease.Get(key)
			if err != nil {
				return nil, err
			}
			if last, ok := shard.DecodeRestored(raw); ok && at.UnixMicro() <= last.UnixMicro() {
				at = last.Add(time.Microsecond)
			}
		}
		return append(ws, shard.Write{Key: own, Value: shard.AppendRestored(nil, at)}), nil
	}, func() []shard.Write { return append(w.opening(result), w.stamps()...) })
}

// stamps returns the writes that tell readers of the backup which state the object has now.
func (w *Rewinding) stamps() []shard.Write {
	if w.rec.From != "" || !w.s.h.opts.isUpgraded() {
		return nil
	}
	return shard.StampRewind(w.id.Class, w.id.Key, w.rec.Moment, w.rec.Version)
}

// IsRun reports whether the object's class is a flow.
func (w *Rewinding) IsRun() bool {
	cl := w.s.h.class(w.id.Class)
	return cl != nil && cl.Options().Traits != nil && cl.Options().Traits.IsFlow
}

// opening returns the writes that open the object. Call it with the lock held.
func (w *Rewinding) opening(result []byte) []shard.Write {
	return append(w.book.Amend(w.ticket(), result), w.recordWrite(nil))
}

// recordWrite returns the write that stores the object's record, or deletes it if rec is nil.
func (w *Rewinding) recordWrite(rec *shard.Rewind) shard.Write {
	write := shard.Write{Key: shard.RewindKey(w.id.Class, w.id.Key), Delete: rec == nil}
	if rec != nil {
		write.Value = shard.AppendRewind(nil, *rec)
	}
	return write
}

// step writes one batch of the rewind. why, if not nil, closes the object's sockets. last, if not
// nil, adds writes under the shard's lock.
func (w *Rewinding) step(why *revocation, plan func(*contents.Object) ([]shard.Write, error),
	last func() []shard.Write) error {
	_, mine := w.Record()
	if !mine { // the object may be open, and busy for long
		return ErrReplaced
	}
	c := &chore{Call: Call{Object: w.id}}
	c.plan = func(r *run) ([]shard.Write, error) {
		ws, err := r.planContents(plan)
		if err != nil || why == nil {
			return ws, err
		}
		return r.planRevocation(ws)
	}
	c.noteSubmitted = func(r *run) {
		if mine && why != nil {
			r.revoke(*why)
		}
	}
	// Without this check, a batch could go into an object that another command has opened.
	c.revise = func(_ *run, ws []shard.Write) []shard.Write {
		if _, mine = w.Record(); !mine {
			return nil
		} else if last != nil {
			return slices.Concat(ws, last())
		}
		return ws
	}
	if res := <-w.s.deliverChore(c, 0); res.Err != nil {
		return res.Err
	} else if !mine {
		return ErrReplaced
	}
	return nil
}
