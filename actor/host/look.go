package host

import (
	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// Stored returns a reader of a shard's data, as its owner sees it, and the owner's token. ok is
// false if this node does not own the shard, or cannot be sure that it does.
func (h *Host) Stored(s ring.ShardID) (r shard.Reader, t shard.Token, ok bool) {
	if int(s) >= len(h.shards) {
		return nil, 0, false
	}
	sh := h.shards[s].Load()
	if sh == nil || !sh.lease.Valid() {
		return nil, 0, false
	}
	return sh.lease, sh.lease.Token(), true
}

// HasClass reports whether the host can run objects of a class.
func (h *Host) HasClass(name string) bool { return h.class(name) != nil }

// Look reports whether an object is in memory here, and which methods run on it. It does not wake
// the object.
func (h *Host) Look(s ring.ShardID, id actor.ID) (active bool, running []string) {
	if int(s) >= len(h.shards) {
		return false, nil
	}
	sh := h.shards[s].Load()
	if sh == nil {
		return false, nil
	}
	sh.mu.Lock()
	defer sh.mu.Unlock()
	a := sh.t.Find(id)
	if a == nil {
		return false, nil
	}
	a.EachInProgress(func(ev *tenure.Event) {
		running = append(running, ev.Data.(*run).calledName())
	})
	return instanceOf(a).stage.Load() != isNew, running
}
