package r2

import (
	"context"
	"errors"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/stores"
)

// noteRequest names the purpose of a blob, so that a hopeless upload fails before its transfer.
type noteRequest struct {
	File   File    `json:"file"`
	Upload *string `json:"upload"` // set for a part
}

// Note returns the ID of a new blob, which is dropped unless it is committed within noteTime.
func (b *bucket) Note(ctx context.Context, w stores.Write[noteRequest]) (string, error) {
	return stores.Apply(ctx, b.ledger, w, b.note)
}

func (b *bucket) note(ctx context.Context, q noteRequest) (string, error) {
	if err := q.File.checkLimits(); err != nil {
		return "", err
	}
	if q.Upload != nil {
		if _, err := b.findUpload(ctx, q.File.Key, *q.Upload, errNoUpload); err != nil {
			return "", err
		}
	}
	id, at := newID(), time.Now().Add(noteTime).UnixMilli()
	if err := b.addCleanup(ctx, id, cleanup{At: at, Blobs: []string{id}}); err != nil {
		return "", err
	}
	return id, b.storage.Put(ctx, notePrefix+id, at)
}

// takeNotes removes the notes of all blobs, or of none. The caller must give them a new owner.
//
// A blob without a note must never be committed. Sweep has sent it Drop, or another record owns it
// and will drop it one day. Either way the file would lose its body.
func (b *bucket) takeNotes(ctx context.Context, blobs []extent) error {
	if len(blobs) == 0 {
		return nil
	}
	var keys []string
	for _, e := range blobs {
		at, ok, err := actor.Get[int64](ctx, b.storage, notePrefix+e.ID)
		if err != nil {
			return err
		}
		if !ok {
			return errNoNote
		}
		keys = append(keys, notePrefix+e.ID, formatDueKey(at, e.ID))
	}
	if _, err := b.storage.Delete(ctx, keys...); err != nil {
		return err
	}
	b.unread.add(blobs, time.Now())
	return nil
}

// Abandon frees the blobs of a failed upload early. It spares committed blobs, so it is safe to
// repeat, and to call when the outcome of the commit is unknown.
func (b *bucket) Abandon(ctx context.Context, blobs []extent) error {
	if err := b.takeNotes(ctx, blobs); errors.Is(err, errNoNote) {
		return nil
	} else if err != nil {
		return err
	}
	return b.retireBlobs(ctx, blobs)
}
