package kv

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/stores"
)

// Put writes the entries of a Batch: all or none.
func (n *namespace) Put(ctx context.Context, w stores.Write[[]Entry]) error {
	total := 0
	for _, e := range w.Arg {
		if err := e.Check(); err != nil {
			return err
		}
		total += e.countBytes()
	}
	if err := checkWriteSize(len(w.Arg), total); err != nil {
		return err
	}
	c := n.beginChange()
	// Staging stays outside the ledger, which could not repeat a write that was cut off after a
	// Sync. A repetition only leaves more orphans.
	if len(w.Arg) == 1 && len(w.Arg[0].Value) > partBytes {
		if err := c.stageValue(ctx, w.Arg[0].Value); err != nil {
			return err
		}
	}
	return applyEach(ctx, n.ledger, w, c.putEntry)
}

// Delete removes keys. They need not exist.
func (n *namespace) Delete(ctx context.Context, w stores.Write[[]string]) error {
	if err := checkKeys(w.Arg...); err != nil {
		return err
	}
	if err := checkWriteSize(len(w.Arg), 0); err != nil {
		return err
	}
	return applyEach(ctx, n.ledger, w, n.beginChange().removeKey)
}

// applyEach applies the items of a write, unless the ledger knows the write. Check them
// first: in an Atomic class, an error drops the ledger's record and resets the object.
func applyEach[T any](ctx context.Context, ledger *stores.Ledger, w stores.Write[[]T],
	apply func(context.Context, T) error) error {
	_, err := stores.Apply(ctx, ledger, w, func(ctx context.Context, items []T) (struct{}, error) {
		for _, item := range items {
			if err := apply(ctx, item); err != nil {
				return struct{}{}, err
			}
		}
		return struct{}{}, nil
	})
	return err
}

// change is the state of one event that writes.
type change struct {
	*namespace
	now    int64  // Unix seconds
	staged string // the ID of the parts that stageValue has written
	freed  int    // bytes of the parts that the event has deleted
}

func (n *namespace) beginChange() *change { return &change{namespace: n, now: time.Now().Unix()} }

// stageValue writes a value that needs several batches. Its parts are orphans from the first batch
// until a head names them, so a crash keeps the old value and leaks no space.
func (c *change) stageValue(ctx context.Context, value []byte) error {
	c.staged = rand.Text()
	if err := c.markOrphan(ctx, c.staged, len(value)); err != nil {
		return err
	}
	for i, name := range nameParts(c.staged, len(value)) {
		part := value[i*partBytes : min((i+1)*partBytes, len(value))]
		if err := c.storage.Put(ctx, name, part); err != nil {
			return err
		}
		if err := c.storage.Sync(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (c *change) putEntry(ctx context.Context, e Entry) error {
	err := c.releaseKey(ctx, e.Key)
	if err != nil {
		return err
	}
	h := head{Size: len(e.Value), Metadata: e.Metadata, Expiration: e.Expiration}
	switch {
	case h.Size <= maxInline:
		h.Value = e.Value
	case h.Size <= partBytes:
		h.Parts = rand.Text()
		err = c.storage.Put(ctx, nameParts(h.Parts, h.Size)[0], e.Value)
	default:
		h.Parts = c.staged
		_, err = c.storage.Delete(ctx, orphanPrefix+h.Parts)
	}
	if err != nil {
		return err
	}
	if e.TTL != 0 {
		h.Expiration = c.now + e.TTL
	}
	if err := c.storage.Put(ctx, headPrefix+e.Key, h); err != nil || h.Expiration == 0 {
		return err
	}
	if err := c.storage.Put(ctx, nameExpiry(h.Expiration, e.Key), h.Expiration); err != nil {
		return err
	}
	return c.scheduleSweep(ctx, h.Expiration)
}

func (c *change) removeKey(ctx context.Context, key string) error {
	if err := c.releaseKey(ctx, key); err != nil {
		return err
	}
	_, err := c.storage.Delete(ctx, headPrefix+key)
	return err
}

// releaseKey removes the records that a key's head refers to.
func (c *change) releaseKey(ctx context.Context, key string) error {
	h, _, err := actor.Get[head](ctx, c.storage, headPrefix+key)
	if err == nil && h.Expiration != 0 {
		_, err = c.storage.Delete(ctx, nameExpiry(h.Expiration, key))
	}
	switch {
	case err != nil || h.Parts == "":
		return err
	case c.freed >= maxFreed:
		return c.markOrphan(ctx, h.Parts, h.Size)
	}
	return c.deleteParts(ctx, h.Parts, h.Size)
}

// maxFreed bounds the bytes of parts after which an event leaves the rest to Sweep. Deleting a
// thousand large values at once would exceed a batch, and block readers.
const maxFreed = 4 << 20

func (c *change) deleteParts(ctx context.Context, id string, size int) error {
	c.freed += size
	_, err := c.storage.Delete(ctx, nameParts(id, size)...)
	return err
}

func (c *change) markOrphan(ctx context.Context, id string, size int) error {
	if err := c.storage.Put(ctx, orphanPrefix+id, size); err != nil {
		return err
	}
	return c.scheduleSweep(ctx, c.now+orphanSeconds)
}
