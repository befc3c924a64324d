package host

import (
	"context"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

var _ actor.PageBackend = (*instance)(nil)

// pageKey returns the key of a page in the shard.
func (b *instance) pageKey(name string) []byte {
	id := b.id()
	return append(shard.PagePrefix(id.Class, id.Key), name...)
}

// Page implements actor.PageBackend.
func (b *instance) Page(ctx context.Context, key string) ([]byte, bool, error) {
	r, err := b.enter(ctx)
	if err != nil {
		return nil, false, err
	}
	r.noteReads(1)
	var room [256]byte
	id := b.id()
	return b.read(r, shard.AppendPageKey(room[:0], id.Class, id.Key, key))
}

// WritePages implements actor.PageBackend.
func (b *instance) WritePages(ctx context.Context, entries []actor.Entry) error {
	r, err := b.enter(ctx)
	if err != nil {
		return err
	}
	ws := make([]shard.Write, len(entries))
	for i, e := range entries {
		raw := actor.SharedBytes(e.Value)
		ws[i] = shard.Write{Key: b.pageKey(e.Key), Value: raw, Delete: raw == nil}
	}
	return b.change(r, ws, true)
}

// OnDrop implements actor.PageBackend. The functions are not in the instance, so that activations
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
