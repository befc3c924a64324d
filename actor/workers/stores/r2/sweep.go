package r2

import (
	"context"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/seam"
)

const (
	noteTime   = 24 * time.Hour
	uploadTime = 7 * 24 * time.Hour
	readTime   = time.Hour   // for the readers of a file that is replaced or deleted
	unreadTime = time.Minute // replaces readTime for blobs without readers
	sweepBatch = 256         // about how many records and blobs one Sweep handles

	// scarceReadTime replaces readTime when the disks are full, because writes wait for that space.
	scarceReadTime = 5 * time.Second
)

// cleanup is work for Sweep. Blobs do not expire by themselves: after a restore, an expiry could
// pass before the message that cancels it has arrived.
type cleanup struct {
	At     int64    `json:"at"`               // Unix milliseconds
	Blobs  []string `json:"blobs,omitempty"`  // to drop, with their notes
	Upload string   `json:"upload,omitempty"` // to remove, with its remaining parts
	Unread bool     `json:"unread,omitempty"` // At is unreadTime after the retirement of the blobs
}

func formatDueKey(at int64, id string) string {
	return fmt.Sprintf("%s%015d/%s", duePrefix, at, id)
}

// retireBlobs drops blobs when their readers have had time to finish.
func (b *bucket) retireBlobs(ctx context.Context, blobs []extent) error {
	if len(blobs) == 0 {
		return nil
	}
	var c cleanup
	wait := readTime
	if seam.FindDisk(ctx).IsScarce() {
		wait = scarceReadTime
	} else if !b.mayHaveReaders(ctx, blobs) {
		wait, c.Unread = unreadTime, true
	}
	b.unread.remove(blobs)
	c.At = time.Now().Add(wait).UnixMilli()
	for _, e := range blobs {
		c.Blobs = append(c.Blobs, e.ID)
	}
	return b.addCleanup(ctx, c.Blobs[0], c)
}

func (b *bucket) addCleanup(ctx context.Context, id string, c cleanup) error {
	if err := b.storage.Put(ctx, formatDueKey(c.At, id), c); err != nil {
		return err
	}
	if b.sweepAt != 0 && b.sweepAt <= c.At {
		return nil
	}
	return b.scheduleSweep(ctx)
}

// scheduleSweep schedules Sweep for the earliest clean-up, if there is one.
func (b *bucket) scheduleSweep(ctx context.Context) error {
	b.sweepAt = 0
	first, err := b.storage.List(ctx, actor.ListOptions{Prefix: duePrefix, Limit: 1})
	if len(first) == 0 {
		return err
	}
	var c cleanup
	if err := first[0].Decode(&c); err != nil {
		return err
	}
	if err = b.state.Schedule(ctx, "sweep", actor.At(time.UnixMilli(c.At)), "Sweep", nil); err == nil {
		b.sweepAt = c.At
	}
	return err
}

// Sweep does some of the clean-ups that are due. Calls get their turn before it continues.
func (b *bucket) Sweep(ctx context.Context) error {
	if err := b.clock.AllowSweep(); err != nil {
		return err
	}
	due, err := b.storage.List(ctx, actor.ListOptions{Prefix: duePrefix, Limit: sweepBatch,
		End: formatDueKey(time.Now().UnixMilli()+1, "")})
	if err != nil {
		return err
	}
	for work := 0; len(due) > 0 && work < sweepBatch; due = due[1:] {
		var c cleanup
		if err := due[0].Decode(&c); err != nil {
			return err
		}
		if kept, err := b.keepForExport(ctx, due[0].Key, c); err != nil {
			return err
		} else if kept {
			continue
		}
		if err := b.dropBlobs(ctx, c.Blobs); err != nil {
			return err
		}
		parts, err := b.sweepUpload(ctx, c.Upload)
		if err == nil && parts < sweepBatch {
			_, err = b.storage.Delete(ctx, due[0].Key)
		}
		if err != nil {
			return err
		}
		work += len(c.Blobs) + parts
	}
	return b.scheduleSweep(ctx)
}

func (b *bucket) dropBlobs(ctx context.Context, ids []string) error {
	for _, id := range ids {
		// The note goes first, because Send syncs when the outbox is full.
		if _, err := b.storage.Delete(ctx, notePrefix+id); err != nil {
			return err
		}
		if err := b.state.Send(ctx, nameBlob(b.state.ID().Key, id), "Drop", nil); err != nil {
			return err
		}
	}
	return nil
}

// sweepUpload removes an upload and up to sweepBatch of its parts, and returns their number.
func (b *bucket) sweepUpload(ctx context.Context, id string) (int, error) {
	if id == "" {
		return 0, nil
	}
	if _, err := b.storage.Delete(ctx, uploadPrefix+id); err != nil {
		return 0, err
	}
	parts, err := b.storage.List(ctx, actor.ListOptions{Prefix: partPrefix + id, Limit: sweepBatch})
	for _, entry := range parts {
		var p part
		if err := entry.Decode(&p); err != nil {
			return 0, err
		}
		if err := b.retireBlobs(ctx, p.Blobs); err != nil {
			return 0, err
		}
		if _, err := b.storage.Delete(ctx, entry.Key); err != nil {
			return 0, err
		}
	}
	return len(parts), err
}
