package host

import (
	"cmp"
	"context"
	"math"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/store/shard"
)

var _ hosting.PageBackend = (*instance)(nil)

// pageKey returns the key of a page in the shard.
func (b *instance) pageKey(name string) []byte {
	id := b.id()
	return append(shard.PagePrefix(id.Class, id.Key), name...)
}

// Page implements hosting.PageBackend.
func (b *instance) Page(ctx context.Context, key string) ([]byte, bool, error) {
	r, err := b.enterAsIs(ctx)
	if err != nil {
		return nil, false, err
	}
	r.noteReads(1)
	var room [256]byte
	id := b.id()
	return b.read(r, shard.AppendPageKey(room[:0], id.Class, id.Key, key))
}

// WritePages implements hosting.PageBackend.
func (b *instance) WritePages(ctx context.Context, entries []actor.Entry) error {
	r, err := b.enterAsIs(ctx)
	if err != nil {
		return err
	}
	return b.change(r, b.pageWrites(entries), gated)
}

// TryPages is WritePages, but fails where the host would sync to make room. The database can then
// keep its event whole, by asking WriteWhole for a larger bound.
func (b *instance) TryPages(ctx context.Context, entries []actor.Entry) error {
	r, err := b.enterAsIs(ctx)
	if err != nil {
		return err
	}
	return b.changeUpTo(r, b.pageWrites(entries), gated|unsplit, b.limit())
}

func (b *instance) pageWrites(entries []actor.Entry) []shard.Write {
	ws := make([]shard.Write, len(entries))
	for i, e := range entries {
		raw := hosting.SharedBytes(e.Value)
		ws[i] = shard.Write{Key: b.pageKey(e.Key), Value: raw, Delete: raw == nil}
	}
	return ws
}

// WritePagesOver is WritePages, but may exceed the class's storage limit: by a quarter, or by any
// amount if always is set. A file that frees room often needs some first.
func (b *instance) WritePagesOver(ctx context.Context, entries []actor.Entry, always bool) error {
	r, err := b.enterAsIs(ctx)
	if err != nil {
		return err
	}
	limit := b.limit() + min(b.limit()/4, math.MaxInt64-b.limit())
	if always {
		limit = math.MaxInt64
	}
	return b.changeUpTo(r, b.pageWrites(entries), gated, limit)
}

// DropScratch removes all scratch pages at once, beside the event's batch: see shard.Scratch. No
// rollback brings them back. It returns when the removal is durable.
func (b *instance) DropScratch(ctx context.Context) error {
	prefix := b.pageKey(shard.Scratch)
	if found, err := b.listSubmitted(prefix, 0, 1); err != nil || len(found) == 0 {
		return err
	}

	r, err := b.enterAsIs(ctx)
	if err != nil {
		return err
	}
	r.mu.Lock()
	over, cleared := r.over, r.pending.Clears(prefix)
	r.mu.Unlock()
	switch {
	case over:
		return b.ended()
	case cleared: // the event's DeleteAll would remove them later
		return tooLarge(b.id())
	}
	r.waits()
	if err := r.store([]shard.Write{b.removal(prefix)}); err != nil {
		return cmp.Or(b.standing(r), err)
	}
	return nil
}

// OnDrop implements hosting.PageBackend. The functions are not in the instance, so that activations
// without any need no memory for them.
func (b *instance) OnDrop(fn func()) {
	s := b.s
	s.mu.Lock()
	defer s.mu.Unlock()
	if b.act.IsGone() {
		go fn()
		return
	}
	if s.onDrop == nil {
		s.onDrop = map[*instance][]func(){}
	}
	s.onDrop[b] = append(s.onDrop[b], fn)
}

// callOnDrop is called with the lock held.
func (s *ownedShard) callOnDrop(b *instance) {
	for _, fn := range s.onDrop[b] {
		go fn()
	}
	delete(s.onDrop, b)
}

// pages lists all pages of the object as r sees them, from the name in from on.
func (b *instance) pages(r *run, from string, limit, maxBytes int) ([]actor.Entry, bool, error) {
	return b.listIn(r, b.pageKey(""), actor.ListOptions{Start: from, Limit: limit}, maxBytes)
}
