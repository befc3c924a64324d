package r2

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/actor/internal/seam"
)

// idleTime keeps a bucket, and so its unreadBlobs, in memory between the saves of a file.
const idleTime = 15 * time.Minute

// maxUnread is how many commits of blobs a bucket remembers at least. It remembers at most twice
// as many.
const maxUnread = 4096

// unreadBlobs has the blobs that this activation has committed and no Get has returned, each with
// the time of its commit.
//
// Only those may be dropped early. A reader fetches its pieces from the blobs without telling the
// bucket, so any other blob may have one, perhaps from an earlier owner. Forgetting is safe.
type unreadBlobs struct{ newer, older map[string]time.Time }

func (u *unreadBlobs) add(blobs []extent, now time.Time) {
	for _, e := range blobs {
		if u.newer == nil || len(u.newer) >= maxUnread {
			u.newer, u.older = map[string]time.Time{}, u.newer
		}
		u.newer[e.ID] = now
	}
}

func (u *unreadBlobs) remove(blobs []extent) {
	for _, e := range blobs {
		delete(u.newer, e.ID)
		delete(u.older, e.ID)
	}
}

// hasAll reports whether all blobs are unread, and were committed after a time.
func (u *unreadBlobs) hasAll(blobs []extent, after time.Time) bool {
	for _, e := range blobs {
		if !u.newer[e.ID].After(after) && !u.older[e.ID].After(after) {
			return false
		}
	}
	return true
}

// mayHaveReaders reports whether a download, an export or `dev --from` may know of the blobs.
func (b *bucket) mayHaveReaders(ctx context.Context, blobs []extent) bool {
	return !b.unread.hasAll(blobs, seam.FindLastExport(ctx))
}

// keepForExport postpones the clean-up of unread blobs if an export has begun since they were
// retired, and reports whether it has. That export's view may be older than their retirement,
// because it has only durable batches.
func (b *bucket) keepForExport(ctx context.Context, key string, c cleanup) (bool, error) {
	retired := c.At - unreadTime.Milliseconds()
	if !c.Unread || seam.FindLastExport(ctx).UnixMilli() < retired {
		return false, nil
	}
	c.At, c.Unread = retired+readTime.Milliseconds(), false
	if err := b.storage.Put(ctx, formatDueKey(c.At, c.Blobs[0]), c); err != nil {
		return false, err
	}
	_, err := b.storage.Delete(ctx, key)
	return true, err
}
