package host

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"math"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/ledger"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/store/shard"
)

// recall answers r with the stored answer of an earlier event with its idempotency key. If there
// was none, ok is false, r is now the attempt with that key, and its method must run. In both cases
// the event ends as returned and not as skipped, because the constructor may have written.
func (r *run) recall() (e ending, ok bool) {
	r.deeds.And(^runsCode)
	defer r.deeds.Or(runsCode)

	b, key := r.b, r.call.Idempotent
	for {
		other := b.ledger().Attempt(key)
		if other == nil {
			break
		}
		if err := r.awaitAttempt(other); err != nil {
			return r.fail(returned, err), true
		}
	}
	rec, found, err := b.remembered(r, key)
	if err != nil {
		return r.fail(returned, notRun(err)), true
	}
	if found {
		return r.replay(&rec), true
	}
	if err := r.checkRetry(); err != nil {
		return r.fail(returned, err), true
	}

	room, err := b.ledger().PlanRoom(r.work(), ledger.KindOf(key), r.keyTerms())
	if err != nil {
		return r.fail(returned, notRun(b.workFailed(err))), true
	}
	r.mu.Lock()
	r.attempt = &ledger.Attempt{Key: key, Arg: hashArg(r.call), Room: room,
		Ended: make(chan struct{})}
	r.mu.Unlock()
	b.ledger().Begin(r.attempt)
	return 0, false
}

// checkRetry refuses a client's own retry that has outlived the keys. That the object does not
// know its key then proves nothing.
func (r *run) checkRetry() *actor.Error {
	key, since := r.call.Idempotent, int64(r.call.FirstSent)*1000
	if since == 0 {
		return nil
	}

	unsure, err := r.b.ledger().MayHaveForgotten(r.work(), ledger.KindOf(key), since, r.keyTerms())
	if err != nil {
		return notRun(r.b.workFailed(err))
	} else if !unsure {
		return nil
	}
	return &actor.Error{Code: actor.CodeInterrupted, Outcome: actor.MayHaveRun,
		Message: fmt.Sprintf("cannot tell whether the call with the idempotency key %.40q has "+
			"run: its reply was lost, and the object no longer has all keys of that time; check "+
			"the object's state", key)}
}

// awaitAttempt waits outside until the other event with r's key has ended. r has written nothing
// that must be submitted first: the other event is on the same activation, so r did not run the
// constructor.
func (r *run) awaitAttempt(other *ledger.Attempt) *actor.Error {
	if r.Inner {
		return r.call.cycle()
	}
	r.b.leave(r)
	select {
	case <-other.Ended:
	case <-r.Done():
	}
	if err := r.b.comeBack(r); err != nil {
		return notRun(err)
	}
	if r.expired() {
		return lateError(r.Object)
	}
	return nil
}

// notRun returns an error of the host for an event whose method did not begin.
func notRun(err error) *actor.Error {
	e := *hosting.Returned(err)
	if own, ok := err.(*actor.Error); ok {
		e = *own
	}
	e.Outcome, e.Remote = actor.DidNotRun, false
	return &e
}

func hashArg(c *Call) []byte {
	h := sha256.New()
	h.Write([]byte{c.Encoding})
	h.Write(c.Arg)
	return h.Sum(nil)
}

// remembered reads the record of a key.
func (b *instance) remembered(r *run, key string) (rec ledger.Record, ok bool, err error) {
	if _, err := b.enter(r); err != nil {
		return rec, false, err
	}
	if err := b.loadLedger(ledger.KindOf(key)); err != nil {
		return rec, false, err
	}
	rec, ok, err = ledger.Find(r.work(), key)
	return rec, ok, b.workFailed(err)
}

func (b *instance) recordKey(key string) []byte { return ledger.RecordKey(b.id(), key) }

// loadLedger reads the object's newest keys of a kind. It does so once per activation.
func (b *instance) loadLedger(kind ledger.Kind) error {
	if b.ledger().IsLoaded(kind) {
		return nil
	}
	start := b.recordKey(kind.Prefix())
	found, err := b.listSubmitted(start, len(start)-len(kind.Prefix()), 0)
	if err != nil {
		return err
	}
	keys := make([]ledger.Stored, 0, len(found))
	for _, e := range found {
		if ledger.KindOf(e.Key) != kind {
			continue
		}
		var rec ledger.Record
		if err := rec.Decode(hosting.SharedBytes(e.Value)); err != nil {
			return b.Fail("reading a stored reply", err)
		}
		keys = append(keys, rec.Describe(e.Key))
	}
	b.ledger().Load(kind, keys)
	return nil
}

// replay answers r with the stored record of its key.
func (r *run) replay(rec *ledger.Record) ending {
	key := r.call.Idempotent
	sameUser, sameCall := rec.Compare(
		ledger.Record{Method: r.call.Method, Arg: hashArg(r.call), Caller: r.call.user()})
	switch {
	// Users choose their keys. One must not get the reply of another, or be told that a call has
	// run which has not. So this comes first, and its error says nothing about the record.
	case rec.Caller != "" && r.call.byUser() && !sameUser:
		e := refused(actor.CodeBadArgument, r.Object, "another user has used the idempotency key "+
			"%.40q for this object: make each key unique, for example a random UUID", key)
		e.Conflict = true
		return r.fail(returned, e)
	case !sameCall:
		e := refused(actor.CodeBadArgument, r.Object,
			"the idempotency key %.40q belongs to an earlier call of %s with a different "+
				"argument or method; use each key for one call only, and retry with the same "+
				"argument in the same encoding", key, cmp.Or(rec.Method, "this object"))
		e.Conflict = true
		return r.fail(returned, e)
	case rec.State == ledger.Begun:
		return r.fail(returned, &actor.Error{Code: actor.CodeInterrupted, Outcome: actor.MayHaveRun,
			Message: fmt.Sprintf("an earlier call with the idempotency key %.40q was "+
				"interrupted after part of its effects, and does not run again; check the "+
				"object's "+
				"state",
				key)})
	case rec.State == ledger.NotStored:
		return r.fail(returned, &actor.Error{Code: actor.CodeNotStored, Outcome: actor.Ran,
			Message: fmt.Sprintf("an earlier call with the idempotency key %.40q ran, but its "+
				"reply was not stored, because it was too large or its data has expired", key)})
	// The method may have refused this user, or told them less. That it ran is no secret from one
	// who knows its key and argument, and a conflict would invite a second run under a new key.
	case rec.HasProgramsReply() && r.call.byUser():
		return r.fail(returned, &actor.Error{Code: actor.CodeNotStored, Outcome: actor.Ran,
			Message: fmt.Sprintf("cannot give a user the reply for the idempotency key %.40q: a "+
				"program made that call, and it ran; read the object's state instead", key)})
	case rec.Code != 0:
		return r.fail(returned, rec.Err())
	}
	r.res = Result{Encoding: rec.Encoding, Value: rec.Value}
	return returned
}

// markBegun records in r's batch that the method has started, unless that is stored already. Call
// it with r's lock held, before the writes are submitted.
func (r *run) markBegun() {
	a := r.attempt
	if a == nil || a.Noted || r.pending.Find(r.b.recordKey(a.Key)) >= 0 {
		return
	}
	for _, w := range r.recordWrites(r.record(ledger.Begun), r.pending.Bytes()) {
		r.pending.Add(w)
	}
}

// remember adds the event's reply to ws, its last batch, which has size bytes. Call it with r's
// lock held.
//
// If the event had no effect, it does not store a system error, because a later call may succeed.
// For a key of ringfence.js it then stores nothing at all, or each read by a page would be a write.
func (r *run) remember(ws []shard.Write, size int) []shard.Write {
	a, err := r.attempt, r.res.Err
	if a == nil {
		return ws
	}
	effect := len(ws) > 0 || a.Noted || r.box.Load() != nil || a.Task.Load()
	if !effect && (err != nil && err.Code != actor.CodeApp ||
		ledger.KindOf(a.Key) == ledger.Script) {
		return ws
	}
	rec := r.record(ledger.Answered)
	rec.Encoding, rec.Value = r.res.Encoding, r.res.Value
	if err != nil {
		rec.SetError(err)
	}
	most := actor.IdempotentReplyBytes
	if size > actor.IdempotentBatchBytes {
		most = fullBatchReply
	}
	rec.LimitReply(most)
	for _, w := range r.recordWrites(rec, size) {
		if i := findWrite(ws, w.Key); i >= 0 {
			ws[i] = w
		} else {
			ws = append(ws, w)
		}
	}
	return ws
}

func findWrite(ws []shard.Write, key []byte) int {
	for i := range ws {
		if !ws[i].IsRange() && bytes.Equal(ws[i].Key, key) {
			return i
		}
	}
	return -1
}

func (r *run) record(state uint8) *ledger.Record {
	rec := &ledger.Record{State: state, At: time.Now().UnixMilli(), Method: r.call.Method,
		Arg: r.attempt.Arg, Caller: r.call.user(), Life: r.chosenLife().Milliseconds()}
	if r.call.Caller != nil && !r.call.forUser() {
		rec.MarkForProgram()
	}
	return rec
}

// An automatic key leaves the batch its full limits, and the log has only some KiB beyond those. So
// a batch that is nearly full carries a short reply, and makes only a little room in the ledger.
const (
	fullBatchReply = 1 << 10
	fullBatchRoom  = 16 << 10
)

// recordWrites returns the writes that store rec under r's key and make room for it. They join a
// batch of size bytes.
func (r *run) recordWrites(rec *ledger.Record, size int) []shard.Write {
	room := math.MaxInt
	if size > actor.IdempotentBatchBytes {
		room = fullBatchRoom
	}
	return r.b.ledger().Add(r.Object, r.attempt, rec, room)
}

// room returns how many keys and bytes the class's code may write in one batch of r.
func (r *run) room() (keys, size int) {
	switch r.kind.(type) {
	case *messageEvent, *scheduleEvent:
		return actor.MaxBatchKeys, actor.MaxBatchBytes - lastRecordsBytes
	}
	if key := r.call.Idempotent; key != "" && ledger.KindOf(key) == ledger.Chosen {
		return actor.IdempotentBatchKeys, actor.IdempotentBatchBytes
	}
	return actor.MaxBatchKeys, actor.MaxBatchBytes
}

// attemptEnded wakes the events that wait for the end of r's attempt. They can now see what it has
// submitted.
func (r *run) attemptEnded() {
	if r.attempt != nil {
		r.b.ledger().End(r.attempt)
	}
}
