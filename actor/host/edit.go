package host

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// Content is the data that an operator imports into an empty object.
type Content struct {
	Items []actor.Entry // storage entries
	Pages []actor.Entry // see actor.PageBackend
	// NewPages: Pages replace the existing pages.
	NewPages bool
	Alarm    *alarm.Record // nil: none
	Version  int           // state version
	Replies  []actor.Entry // stored replies, by idempotency key
	// An object may come in parts, in the order of its keys. Follows: this is not the first part.
	// Next is the key at which the next part begins, empty for the last.
	Follows bool
	Next    string
}

// edit is an event with which an operator changes an object's stored data. It runs in the object's
// mailbox, so that the owner writes it in a batch like any other. It makes no activation, and is
// refused while the object has one: an object in memory would keep using the old values.
type edit struct {
	Call
	plan   plan
	writes []shard.Write
}

// plan decides what to write for an object.
type plan func(*instance, *run) ([]shard.Write, error)

// evictPause is the time between two attempts to evict an active object.
const evictPause = 10 * time.Millisecond

// Delete removes all data of an object, including its alarm and its idempotency keys. The object
// must be idle, or become so before ctx ends.
func (h *Host) Delete(ctx context.Context, s ring.ShardID, id actor.ID) *actor.Error {
	return h.edit(ctx, s, id, (*instance).deletion)
}

// Store imports c into an empty object. It may be retried.
func (h *Host) Store(ctx context.Context, s ring.ShardID, id actor.ID, c *Content) *actor.Error {
	store := func(b *instance, _ *run) ([]shard.Write, error) { return b.content(c) }
	return h.edit(ctx, s, id, store)
}

func (h *Host) edit(ctx context.Context, s ring.ShardID, id actor.ID, p plan) *actor.Error {
	for {
		err := h.editOnce(ctx, s, id, p)
		if err == nil || err.Code != actor.CodeOverloaded || err.Outcome != actor.DidNotRun {
			return err
		}
		h.Evict(s, id)
		select {
		case <-time.After(evictPause):
		case <-ctx.Done():
			return err
		}
	}
}

func (h *Host) editOnce(ctx context.Context, s ring.ShardID, id actor.ID, p plan) *actor.Error {
	var sh *ownedShard
	if int(s) < len(h.shards) {
		sh = h.shards[s].Load()
	}
	if sh == nil {
		return h.elsewhere(id, "this node does not own the object")
	}
	cl := h.classes[id.Class]
	if cl == nil { // objects of an unknown class can still be deleted
		cl = &class{policy: h.policy(actor.ClassOptions{})}
	}
	done := make(chan *Result, 1)
	ev := &edit{plan: p}
	ev.Object, ev.Respond = id, func(res *Result) { done <- res }
	ev.Deadline, _ = ctx.Deadline()
	r := &run{call: &ev.Call, kind: ev, class: cl, s: sh}
	r.Event = tenure.Event{Object: id, Bytes: ev.weight(), Data: r}
	h.bytes.Add(int64(r.Bytes))
	if a, next := sh.deliver(r); next != nil {
		h.spawn(a, next)
	}
	select {
	case res := <-done:
		return res.Err
	case <-ctx.Done():
		return waited(id, ctx.Err(), actor.MayHaveRun, "waiting until the change is stored")
	}
}

// execute decides what to write.
func (e *edit) execute(r *run) ending {
	b := instanceOf(r.a)
	if b.stage.Load() != isNew {
		return r.fail(skipped, overloaded(r.Object,
			"the object is in use: it can be changed from outside only when it is idle"))
	}
	if err := r.fetch(); err != nil {
		return r.fail(skipped, err)
	}
	ws, err := e.plan(b, r)
	if err != nil {
		return r.fail(skipped, notRun(err))
	}
	e.writes = ws
	return returned
}

func (e *edit) lastBatch(r *run, writes []shard.Write) []shard.Write {
	r.unconfirmed = false
	return slices.Concat(writes, e.writes)
}

// deletion returns the writes that remove all data of the object.
func (b *instance) deletion(r *run) ([]shard.Write, error) {
	ws := []shard.Write{b.removal(b.prefix(0)), b.removal(b.pageKey(""))}
	indexed, err := b.clearAlarm(r)
	if err != nil {
		return nil, err
	}
	records, err := b.records(0)
	if err != nil {
		return nil, err
	}
	for _, e := range records {
		ws = append(ws, shard.Write{Key: []byte(e.Key), Delete: true})
	}
	for _, w := range indexed {
		if findWrite(ws, w.Key) < 0 {
			ws = append(ws, w)
		}
	}
	return ws, nil
}

// records returns what the host stores about the object: all of it, or the first limit entries.
func (b *instance) records(limit int) ([]actor.Entry, error) {
	start := shard.MetaKey(b.id().Class, b.id().Key, 0)
	// Stop before the pages: they are not records, and there may be many.
	return b.stored(start[:len(start)-1], b.pageKey(""), limit)
}

// stored returns the entries from start to end by their whole keys: all, or the first limit.
func (b *instance) stored(start, end []byte, limit int) ([]actor.Entry, error) {
	b.s.mu.Lock()
	mem, all := b.s.t.Unapplied(&b.act, start, end)
	b.s.mu.Unlock()
	m := merger{mem: mem, limit: limit, maxBytes: math.MaxInt, less: -1}
	if !all {
		if err := b.s.lease.Scan(start, end, false, m.next); err != nil {
			return nil, b.failed("reading what the object has stored", err)
		}
	}
	m.rest()
	return m.out, nil
}

// content returns the writes that store c. If the object has exactly c already, the response to an
// earlier attempt was lost: it returns the same writes again, and they change nothing.
func (b *instance) content(c *Content) ([]shard.Write, error) {
	ws, err := b.contentWrites(c)
	if err == nil {
		err = b.checkRoom(c, ws)
	}
	return ws, err
}

// contentWrites returns the writes of c, without checking that the object is empty.
func (b *instance) contentWrites(c *Content) (ws []shard.Write, err error) {
	for _, e := range c.Items {
		ws = append(ws, b.write(e.Key, actor.SharedBytes(e.Value), false))
	}
	if c.NewPages {
		ws = append(ws, b.removal(b.pageKey("")))
	}
	for _, e := range c.Pages {
		ws = append(ws, shard.Write{Key: b.pageKey(e.Key), Value: actor.SharedBytes(e.Value)})
	}
	for _, e := range c.Replies {
		if err := new(record).decode(actor.SharedBytes(e.Value)); err != nil {
			return nil, fmt.Errorf("the reply of the idempotency key %.40q: %w", e.Key, err)
		}
		ws = append(ws, shard.Write{Key: b.recordKey(e.Key), Value: actor.SharedBytes(e.Value)})
	}
	if c.Alarm != nil {
		ws = append(ws, c.Alarm.Set(b.id(), 0)...)
	}
	size, err := b.stored(b.quotaKey(), shard.PrefixEnd(b.quotaKey()), 1)
	if err != nil {
		return nil, err
	}
	if len(size) > 0 { // without the record, the data is measured anew
		ws = append(ws, shard.Write{Key: b.quotaKey(), Delete: true})
	}
	if c.Version > 0 {
		versions, err := b.s.storedVersions()
		if err != nil {
			return nil, b.failed("reading the classes' state versions", err)
		}
		value := shard.AppendVersion(nil, c.Version)
		ws = append(ws, shard.Write{Key: b.stateKey(), Value: value})
		// The class's record must be stored before any object of the version: see state.go.
		if versions[b.id().Class] < c.Version {
			ws = append(ws, shard.Write{Key: shard.StateKey(b.id().Class), Value: value})
		}
	}
	return ws, b.checkSize(ws)
}

// checkSize refuses writes that do not fit into a batch. No replica could receive or apply their
// entry, and it would block the shard's log.
func (b *instance) checkSize(ws []shard.Write) error {
	size := 0
	for i := range ws {
		size += shard.WriteSize(&ws[i])
	}
	if size > shard.MaxBatchBytes {
		return refused(actor.CodeBatchTooLarge, b.id(), "this part of the object has %d bytes, "+
			"and at most %d are allowed: split it, as an export does", size, shard.MaxBatchBytes)
	}
	return nil
}

// checkRoom returns an error unless the object is empty where c belongs, or has exactly c there.
func (b *instance) checkRoom(c *Content, ws []shard.Write) error {
	if c.Follows && len(c.Items) == 0 {
		return nil // pages or the alarm, which come last
	}
	full := refused(actor.CodeBadArgument, b.id(), "the object is not empty: delete it first")
	wanted := make(map[string][]byte, len(ws))
	for i := range ws {
		if class, _, _, ofObject := shard.ParseObject(ws[i].Key); ofObject && len(class) > 0 &&
			!ws[i].Delete {
			wanted[string(ws[i].Key)] = ws[i].Value
		}
	}
	start, end := b.prefix(0), shard.PrefixEnd(b.prefix(0))
	var found []actor.Entry
	var err error
	if !c.Follows {
		pages, err := b.stored(b.pageKey(""), shard.PrefixEnd(b.pageKey("")), 1)
		if err != nil {
			return err
		}
		if len(pages) > 0 {
			return full
		}
		if found, err = b.records(len(wanted) + 3); err != nil { // size, alarm, and one too many
			return err
		}
	}
	for i := range c.Items {
		if key := b.write(c.Items[i].Key, nil, false).Key; c.Follows &&
			(i == 0 || bytes.Compare(key, start) < 0) {
			start = key
		}
	}
	if c.Next != "" {
		end = b.write(c.Next, nil, false).Key
	}
	if bytes.Compare(start, end) >= 0 {
		return refused(actor.CodeBadArgument, b.id(), "a part of the object ends before it begins")
	}
	storage, err := b.stored(start, end, len(wanted)+1)
	if err != nil {
		return err
	}
	// If this part is stored already, the alarm may be that of the last part.
	alarmFollows := c.Alarm == nil && c.Next != "" && len(storage) > 0
	found = slices.DeleteFunc(append(found, storage...), func(e actor.Entry) bool {
		return e.Key == string(b.quotaKey()) ||
			alarmFollows && e.Key == string(alarm.RecordKey(b.id()))
	})
	if len(found) == 0 && !c.Follows && c.Next != "" {
		// Refuse the first part if existing data would conflict with a later part.
		if found, err = b.stored(start, shard.PrefixEnd(start), 1); err != nil || len(found) == 0 {
			return err
		}
		return full
	}
	for _, e := range found {
		if v, ok := wanted[e.Key]; !ok || !bytes.Equal(v, actor.SharedBytes(e.Value)) {
			return full
		}
	}
	if len(found) != 0 && len(found) != len(wanted) {
		return full
	}
	return nil
}
