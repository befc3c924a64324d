package host

import (
	"bytes"
	"cmp"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/store/shard"
)

// A confined activation runs untrusted code. It shares a storage limit with its descendants, and
// room for large events with all confined activations of the node.
//
// Each member has its own record of its size, as any object with a quota does, because each commits
// and rolls back alone. Their sum is only in memory, and follows the submitted batches. If it
// followed open ones, a member could lend its room to another, and then roll back. So members that
// write at the same time can exceed the limit, by what they have not yet submitted.

const (
	// maxMembers is how many members can have data: each counts for at least that part of the
	// limit. It bounds the memory of a confinement, and the time to load it.
	maxMembers = 10_000
	// confinedEvents times Options.MaxEventBytes is what the large events of all confinements may
	// hold together. It is more than 1, so that no confinement can take all.
	confinedEvents = 2
)

// confinement is what a confined activation and its descendants share.
type confinement struct {
	limit    int64
	overflow atomic.Int64 // the weight that its large events hold

	mu    sync.Mutex       // taken last
	sizes map[string]int64 // by the key of each member with data
	total int64            // of sizes, by charge
}

// Confine implements seam.Nester. The first event of b has waited for the tree's batches, so the
// stored sizes are current.
func (b *instance) Confine(limit int64) error {
	if b.quota.shared.Load() != nil {
		return nil
	}

	c := &confinement{limit: limit, sizes: map[string]int64{}}
	var failed error
	add := func(path []string) bool {
		id := stored.NestedID(b.id(), path)
		var size int64
		size, failed = readSize(b.s.lease, id)
		c.set(id.Key, size)
		return failed == nil
	}
	var err error
	if add(nil) {
		err = stored.EachNested(b.s.lease, b.id(), nil, add)
	}
	if err = cmp.Or(failed, err); err != nil {
		return b.Fail("read", err)
	}

	b.quota.shared.Store(c)
	return nil
}

// readSize returns the stored size of a nested activation, without its descendants. It measures
// data that has no record, as after an import or a rewind.
func readSize(r shard.Reader, id actor.ID) (size int64, _ error) {
	raw, _, err := r.Get(shard.MetaKey(id.Class, id.Key, shard.MetaSize))
	if n, ok := decodeSize(raw); ok || err != nil {
		return n, err
	}

	err = stored.OwnItems(r, id, "", "", func(key string, value []byte) bool {
		size += int64(len(key) + len(value))
		return true
	})
	if err != nil {
		return 0, err
	}

	pages := shard.PrefixRange(shard.PagePrefix(id.Class, id.Key))
	err = r.Scan(pages.Start, pages.End, false, func(key, value []byte) bool {
		size += int64(len(key) - len(pages.Start) + len(value))
		return true
	})
	return size, err
}

// charge returns how much a member of a size counts.
func (c *confinement) charge(size int64) int64 {
	if size == 0 {
		return 0
	}
	return max(size, c.limit/maxMembers)
}

// set notes the size of a member. Once c is shared, call it with mu held.
func (c *confinement) set(member string, size int64) {
	c.total += c.charge(size) - c.charge(c.sizes[member])
	if size == 0 {
		delete(c.sizes, member)
	} else {
		c.sizes[member] = size
	}
}

// sumWith returns the total if a member had another size.
func (c *confinement) sumWith(member string, size int64) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.total - c.charge(c.sizes[member]) + c.charge(size)
}

// recallSize returns the size of the member b, whose event r sees no record of it. To measure it
// now would count against the CPU limit of the code, which could then never write.
func (c *confinement) recallSize(r *run, b *instance) (int64, error) {
	r.lockBatch()
	_, _, isEmptied, err := r.lookUp(b.quotaKey())
	r.mu.Unlock()
	if isEmptied || err != nil {
		return 0, err
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sizes[b.id().Key], nil
}

// noteBatch follows a batch that the member b has just submitted.
func (c *confinement) noteBatch(b *instance, ws []shard.Write) {
	c.mu.Lock()
	defer c.mu.Unlock()

	id, record := b.id(), b.quotaKey()
	var prefix []byte
	for i := range ws {
		switch w := &ws[i]; {
		case w.IsRange():
			for member := range c.sizes {
				prefix = shard.AppendObjectPrefix(prefix[:0], id.Class, member)
				if w.Removes(prefix) {
					c.set(member, 0)
				}
			}
		case bytes.Equal(w.Key, record):
			size, _ := decodeSize(w.Value)
			c.set(id.Key, size)
		}
	}
}

func (c *confinement) fullError(b *instance, total int64) *actor.Error {
	return &actor.Error{Code: actor.CodeStorageFull, Outcome: actor.Ran, Remote: true,
		Object: b.id(), Message: fmt.Sprintf("cannot write: this facet of dynamically loaded code "+
			"and those that share its storage limit would hold %d bytes, and %d are allowed; "+
			"delete data or facets", total, c.limit)}
}

// holdOverflow lets the overflow of a confined event grow to a weight, until its file is closed.
// Its keys stay in memory, and the code could otherwise begin such an event in each of thousands of
// facets. Call it with the run's lock held.
func (r *run) holdOverflow(weight int) *actor.Error {
	c := instanceOf(r.a).quota.shared.Load()
	if c == nil {
		return nil
	}
	f, h := &r.becomeLarge().file, r.s.h
	more := int64(weight) - f.held
	if more <= 0 {
		return nil
	}

	f.holder = c
	own, all := f.hold(more)
	if own > int64(r.bound()) || all > confinedEvents*int64(h.opts.MaxEventBytes) {
		f.hold(-more)
		return r.refuseWrite("the large events of dynamically loaded code already hold all the " +
			"room that they may share")
	}
	return nil
}

// hold adds to the weight that f holds, and returns that of its confinement and of the node.
func (f *overflowFile) hold(more int64) (own, all int64) {
	f.held += more
	return f.holder.overflow.Add(more), f.h.confinedOverflow.Add(more)
}
