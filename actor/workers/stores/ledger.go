package stores

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
)

// LedgerPrefix begins the storage keys of a Ledger.
const LedgerPrefix = binding.LedgerPrefix

// A batch within these limits leaves room for the ledger.
const (
	MaxBatchKeys  = actor.IdempotentBatchKeys
	MaxBatchBytes = actor.IdempotentBatchBytes
)

const (
	ledgerSlots   = 1024 // part of the stored format
	ledgerBytes   = actor.IdempotentBytes
	maxReplyBytes = actor.IdempotentReplyBytes
)

var (
	errForgotten = &actor.Error{Code: actor.CodeInterrupted, Message: "cannot tell whether the " +
		"write was applied: its reply was lost, and the store has taken too many writes since; " +
		"read the data before you write again"}
	errInterrupted = &actor.Error{Code: actor.CodeInterrupted, Message: "cannot tell whether the " +
		"write was applied: it was interrupted; read the data before you write again"}
	errNotStored = &actor.Error{Code: actor.CodeNotStored, Message: "cannot return the result of " +
		"a write that was applied: its reply was lost, and was too large to keep; read the data"}
	errLate = actor.Fail("late-write", "a retry of this write may have been applied already")
)

// Key is the idempotency key of a write.
type Key struct {
	Time   int64 `json:"time"` // of the first attempt by the caller's clock, in Unix microseconds
	Random int64 `json:"random"`
}

// Write is the argument of a method that must not run twice. Without a key it always runs.
type Write[A any] struct {
	Key   Key  `json:"key"`
	Retry bool `json:"retry,omitempty"` // an earlier attempt may have run
	Arg   A    `json:"arg"`
}

// The values of record.State.
const (
	stateBegun = iota
	stateAnswered
	stateTooLarge
)

// record is the stored form of a write. actor/host/README.md describes the fields.
type record struct {
	Number    int64     `json:"n"`
	Key       Key       `json:"key"`
	Retry     bool      `json:"retry,omitempty"`
	State     int       `json:"state,omitempty"`
	Reply     actor.Raw `json:"reply,omitempty"`
	Error     string    `json:"error,omitempty"`
	Message   string    `json:"message,omitempty"`
	Forgotten spans     `json:"forgotten,omitempty"`
	Overtaken spans     `json:"overtaken,omitempty"`
}

func (r *record) countBytes() int { return len(r.Reply) + len(r.Error) + len(r.Message) }

func (r *record) nameSlot() string {
	return LedgerPrefix + strconv.FormatInt(r.Number%ledgerSlots, 10)
}

// Ledger remembers the last writes of a store, and the times of all keys that it has forgotten.
//
// A retry whose key may have been forgotten is refused, because it could apply the write twice.
// Times are only compared with those of other keys, so a wrong clock can cause a refusal but never
// a duplicate.
//
// Its memory is ahead of the disk only by submitted batches. If one is lost, the activation ends.
type Ledger struct {
	storage *actor.Storage
	byKey   map[Key]*record // nil until it is loaded
	kept    []*record       // oldest first
	bytes   int             // of their replies
}

// NewLedger returns the ledger in an object's storage. It reads nothing until the first write.
func NewLedger(s *actor.Storage) *Ledger { return &Ledger{storage: s} }

// Apply runs a write, or returns the result of its earlier attempt. The result is stored in the
// same batch as the writes of run. Do not call it within a transaction. In an Atomic class,
// run must not refuse the write, because its error would be dropped from the ledger.
func Apply[A, R any](ctx context.Context, l *Ledger, w Write[A],
	run func(context.Context, A) (R, error)) (reply R, err error) {
	if w.Key == (Key{}) {
		return run(ctx, w.Arg)
	}
	if err := l.load(ctx); err != nil {
		return reply, err
	}
	if earlier := l.byKey[w.Key]; earlier != nil {
		err := earlier.replay(&reply)
		return reply, err
	}
	r, err := l.begin(ctx, w.Key, w.Retry)
	if err != nil {
		return reply, err
	}
	reply, err = run(ctx, w.Arg)
	l.finish(ctx, r, reply, err)
	return reply, err
}

func (l *Ledger) load(ctx context.Context) error {
	if l.byKey != nil {
		return nil
	}
	entries, err := l.storage.List(ctx, actor.ListOptions{Prefix: LedgerPrefix})
	if err != nil {
		return err
	}
	loaded := Ledger{storage: l.storage, byKey: map[Key]*record{}}
	for _, e := range entries {
		r := new(record)
		if err := e.Decode(r); err != nil {
			return err
		}
		loaded.keep(r)
	}
	slices.SortFunc(loaded.kept, func(a, b *record) int { return cmp.Compare(a.Number, b.Number) })
	*l = loaded
	return nil
}

func (l *Ledger) keep(r *record) {
	l.byKey[r.Key], l.kept, l.bytes = r, append(l.kept, r), l.bytes+r.countBytes()
}

func (r *record) replay(reply any) error {
	switch {
	case r.State == stateTooLarge:
		return errNotStored
	case r.State != stateAnswered:
		return errInterrupted
	case r.Error != "":
		return actor.Fail(r.Error, "%s", r.Message)
	case len(r.Reply) == 0:
		return nil
	}
	return actor.Unmarshal(r.Reply, reply)
}

// begin stores a record before the write runs, since the write may submit a part of its effects.
func (l *Ledger) begin(ctx context.Context, key Key, retry bool) (*record, error) {
	r := &record{Key: key, Retry: retry}
	if len(l.kept) > 0 {
		last := l.kept[len(l.kept)-1]
		r.Number, r.Forgotten, r.Overtaken = last.Number+1, last.Forgotten, last.Overtaken
	}
	switch {
	case retry && r.Forgotten.contains(key.Time):
		return nil, errForgotten
	case r.Overtaken.contains(key.Time):
		return nil, errLate
	}
	evicted := l.listEvicted(r.Number)
	for _, old := range evicted {
		r.Forgotten = r.Forgotten.add(old.Key.Time)
		if old.Retry {
			r.Overtaken = r.Overtaken.add(old.Key.Time) // its first attempt may still arrive
		}
	}
	if err := l.storage.Put(ctx, r.nameSlot(), r); err != nil {
		return nil, err
	}
	l.keep(r)
	for _, old := range evicted {
		if (r.Number-old.Number)%ledgerSlots != 0 {
			if _, err := l.storage.Delete(ctx, old.nameSlot()); err != nil {
				return nil, err
			}
		}
		delete(l.byKey, old.Key)
		l.kept[0] = nil
		l.kept, l.bytes = l.kept[1:], l.bytes-old.countBytes()
	}
	return r, nil
}

// listEvicted returns the oldest records, which must make room for the one with the given number.
func (l *Ledger) listEvicted(number int64) []*record {
	n, bytes := 0, l.bytes
	for n < len(l.kept) && (l.kept[n].Number <= number-ledgerSlots || bytes > ledgerBytes) {
		bytes -= l.kept[n].countBytes()
		n++
	}
	return slices.Clone(l.kept[:n])
}

// finish adds the result to a record. If it cannot, the record stays begun, and a retry fails.
func (l *Ledger) finish(ctx context.Context, r *record, reply any, err error) {
	if l.byKey[r.Key] != r { // it was evicted while the write waited
		return
	}
	done := *r
	if e, ok := errors.AsType[*actor.Error](err); ok && e.App != "" {
		done.Error, done.Message, err = e.App, e.Message, nil
	} else if err == nil {
		done.Reply, err = actor.Marshal(reply)
	}
	done.State = stateAnswered
	if done.countBytes() > maxReplyBytes {
		if done.Error != "" {
			return
		}
		done.State, done.Reply = stateTooLarge, nil
	}
	if err == nil && l.storage.Put(ctx, r.nameSlot(), &done) == nil {
		*r, l.bytes = done, l.bytes+done.countBytes()
	}
}
