package host

import (
	"bytes"
	"context"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/batch"
	"github.com/ringfence/ringfence/actor/host/limit"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/private"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/store/shard"
)

// Get implements hosting.Backend.
func (b *instance) Get(ctx context.Context, key string) ([]byte, bool, error) {
	r, err := b.enterAsIs(ctx)
	if err != nil {
		return nil, false, err
	}
	value, ok, err := b.get(r, key)
	if r.outgrowsRoom(0, len(value)) {
		r.awaitRoomForRead(len(value))
	}
	return value, ok, err
}

func (b *instance) get(r *run, key string) ([]byte, bool, error) {
	r.noteReads(1)
	var room [256]byte
	id := b.id()
	return b.read(r, append(shard.AppendObjectPrefix(room[:0], id.Class, id.Key), key...))
}

// read returns what r sees under a key of the shard. It does not retain k.
func (b *instance) read(r *run, k []byte) ([]byte, bool, error) {
	r.lockBatch()
	if r.over {
		r.mu.Unlock()
		return nil, false, b.ended()
	}
	value, present, found, err := r.lookUp(k)
	r.mu.Unlock()
	if found || err != nil {
		return value, present, err
	}
	return b.recall(k)
}

// recall returns the value under a key, without what the running event has written.
func (b *instance) recall(k []byte) ([]byte, bool, error) {
	b.s.mu.Lock()
	value, present, found := b.s.t.Lookup(&b.act, k)
	pos := b.s.t.Pos(&b.act)
	b.s.mu.Unlock()
	if found {
		return value, present, nil
	}
	value, present, err := b.s.lease.Get(bytes.Clone(k))
	if err != nil {
		return nil, false, b.Fail("read", err)
	}
	if !shard.IsUncached(k) {
		b.s.mu.Lock()
		b.s.t.Fill(&b.act, k, value, present, pos)
		b.s.mu.Unlock()
	}
	return value, present, nil
}

// GetMany implements hosting.Backend.
func (b *instance) GetMany(ctx context.Context, keys []string) ([]actor.Entry, error) {
	r, err := b.enterAsIs(ctx)
	if err != nil {
		return nil, err
	}
	entries, size := make([]actor.Entry, 0, len(keys)), 0
	for _, key := range slices.Sorted(slices.Values(keys)) {
		value, ok, err := b.get(r, key)
		if err != nil {
			return nil, err
		}
		if ok {
			entries = append(entries, actor.Entry{Key: key, Value: hosting.NewValue(value)})
		}
		if r.outgrowsRoom(size, size+len(value)) {
			r.awaitRoomForRead(size + len(value))
		}
		size += len(value)
	}
	return entries, nil
}

// Put implements hosting.Backend.
func (b *instance) Put(ctx context.Context, entries []actor.Entry, o private.PutOptions) error {
	r, err := b.enter(ctx)
	if err != nil {
		return err
	}
	if len(entries) == 1 { // saves allocating a slice
		w := [1]shard.Write{b.write(entries[0].Key, hosting.SharedBytes(entries[0].Value), false)}
		return b.change(r, w[:], modeOf(o))
	}
	ws := make([]shard.Write, len(entries))
	for i := range entries {
		ws[i] = b.write(entries[i].Key, hosting.SharedBytes(entries[i].Value), false)
	}
	return b.change(r, ws, modeOf(o))
}

// Delete implements hosting.Backend. It writes nothing for a key that does not exist.
func (b *instance) Delete(ctx context.Context, keys []string) (int, error) {
	r, err := b.enter(ctx)
	if err != nil {
		return 0, err
	}
	ws := make([]shard.Write, 0, len(keys))
	for _, key := range keys {
		_, ok, err := b.get(r, key)
		if err != nil {
			return 0, err
		}
		if ok {
			ws = append(ws, b.write(key, nil, true))
		}
	}
	return len(ws), b.change(r, ws, gated)
}

// DeleteAll implements hosting.Backend. It removes the storage, what is shard.Cleared, and all
// nested activations.
func (b *instance) DeleteAll(ctx context.Context) error {
	r, err := b.enter(ctx)
	if err != nil {
		return err
	}
	if err := shard.CheckRecords(b.s.lease, r.Object.Class, r.Object.Key); err != nil {
		return b.workFailed(err)
	}
	b.quota.mu.Lock()
	defer b.quota.mu.Unlock()
	size, err := b.emptied()
	if err != nil {
		return err
	}
	var alarm []shard.Write
	if ctx.Value(seam.KeepAlarmKey{}) == nil {
		if alarm, err = b.clearAlarm(r); err != nil {
			return err
		}
	}
	ranges := []shard.Write{b.removal(b.prefix(0))}
	if pages, _, err := b.pages(r, "", 1, 0); err != nil {
		return err
	} else if len(pages) > 0 || r.isLarge() { // the overflow may be all that hides stored ones
		ranges = append(ranges, b.removal(b.pageKey("")))
	}
	var records []shard.Write
	if r.usesWork() {
		if records, err = r.work().Clear(); err != nil {
			return b.workFailed(err)
		}
	}
	if len(records) > 0 && records[0].IsRange() {
		ranges, records = append(ranges, records[0]), records[1:]
	}
	if r.class == b.s.h.family && !r.inTransaction() {
		nested, err := b.clearNested()
		if err != nil {
			return err
		}
		ranges = append(ranges, nested...)
	}
	r.lockBatch()
	defer r.mu.Unlock()
	if r.over {
		return b.ended()
	}
	if err := r.within(textDeleteAllInTx); err != nil {
		return err
	}
	r.pending.Clear(ranges...)
	// These are few, and the earlier writes are gone, so the batch has room for them.
	for _, w := range slices.Concat(size, alarm, records, r.dropVersion()) {
		r.pending.Add(w)
	}
	r.pending.Gates = true
	return nil
}

// removal returns the write that removes all keys with a prefix.
func (b *instance) removal(prefix []byte) shard.Write {
	return shard.Write{Key: prefix, End: shard.PrefixEnd(prefix), Delete: true}
}

func (b *instance) write(key string, value []byte, del bool) shard.Write {
	return shard.Write{Key: append(b.prefix(len(key)), key...), Value: value, Delete: del}
}

// writeMode says how writes join a batch.
type writeMode uint8

const (
	gated   writeMode = 1 << iota // replies wait for the batch
	unsplit                       // the host must not sync to make room
)

func modeOf(o private.PutOptions) writeMode {
	if o.Unconfirmed {
		return 0
	}
	return gated
}

// add adds writes to the event's batch: all or none.
func (b *instance) add(r *run, ws []shard.Write, mode writeMode) error {
	return limiting{r}.admit(func() (limit.Verdict, error) { return b.addLocked(r, ws, mode) })
}

// addLocked is one try of add, for limiting.admit.
func (b *instance) addLocked(r *run, ws []shard.Write, mode writeMode) (limit.Verdict, error) {
	if r.over {
		return limit.Refuse, b.ended()
	}
	maxKeys, maxBytes := r.room()
	keys, size := r.pending.After(ws)
	full := keys > maxKeys || size > maxBytes
	if r.pending.Overflow != nil || full && r.mayOverflow() {
		return limiting{r}.overflow(ws, mode)
	}
	if full {
		var alone limit.Batch
		alone.Keys, alone.Bytes = new(batch.Pending).After(ws)
		event := limiting{r}.describe()
		event.Batch.Keys, event.Whole = maxKeys, event.Whole || mode&unsplit != 0
		if event.AdmitWrite(alone, limit.Batch{Keys: keys, Bytes: size}) == limit.Sync {
			return limit.Sync, nil
		}
		return limit.Refuse, r.refuseWrite("the event's batch would have %d keys and %d bytes, "+
			"counting the object's name in each key, and at most %d and %d are allowed",
			keys, size, maxKeys, maxBytes)
	}
	for _, w := range ws {
		r.pending.Add(w)
	}
	r.pending.Gates = r.pending.Gates || mode&gated != 0 && len(ws) > 0
	return limit.Proceed, nil
}
