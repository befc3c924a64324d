package r2

import (
	"context"
	"crypto/md5"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/stores"
)

const minPart = 5 << 20 // except for the last part

// upload is an open multipart upload.
type upload struct {
	File File  `json:"file"` // Size is the sum of the parts so far
	Due  int64 `json:"due"`  // the time of its clean-up
}

type part struct {
	Number int      `json:"number"`
	ETag   string   `json:"etag"` // MD5
	Blobs  []extent `json:"blobs,omitempty"`
}

type uploadRequest struct {
	Key    string `json:"key"`
	Upload string `json:"upload"`
	Part   part   `json:"part"`  // for PutPart
	Parts  []part `json:"parts"` // for Complete, without blobs
}

func formatPartKey(id string, n int) string { return fmt.Sprintf("%s%s/%05d", partPrefix, id, n) }

// findUpload fails with errNoUpload if the upload has ended, and with invalid if it cannot have
// existed for this key.
func (b *bucket) findUpload(ctx context.Context, key, id string, invalid error) (upload, error) {
	if len(id) != 2*idBytes {
		return upload{}, invalid
	}
	u, ok, err := actor.Get[upload](ctx, b.storage, uploadPrefix+id)
	switch {
	case err != nil:
		return u, err
	case !ok:
		return u, errNoUpload
	case u.File.Key != key:
		return u, invalid
	}
	return u, nil
}

// Begin opens a multipart upload, and returns its ID.
func (b *bucket) Begin(ctx context.Context, w stores.Write[File]) (string, error) {
	return stores.Apply(ctx, b.ledger, w, b.begin)
}

func (b *bucket) begin(ctx context.Context, f File) (string, error) {
	if err := f.checkLimits(); err != nil {
		return "", err
	}
	id, at := newID(), time.Now().Add(uploadTime).UnixMilli()
	if err := b.addCleanup(ctx, id, cleanup{At: at, Upload: id}); err != nil {
		return "", err
	}
	return id, b.storage.Put(ctx, uploadPrefix+id, upload{File: f, Due: at})
}

// PutPart commits a part, whose blobs must be written. It replaces a part with the same number.
func (b *bucket) PutPart(ctx context.Context, w stores.Write[uploadRequest]) (none, error) {
	return stores.Apply(ctx, b.ledger, w, b.putPart)
}

func (b *bucket) putPart(ctx context.Context, q uploadRequest) (none, error) {
	u, err := b.findUpload(ctx, q.Key, q.Upload, errNoUpload)
	if err != nil {
		return none{}, err
	}
	key := formatPartKey(q.Upload, q.Part.Number)
	old, _, err := actor.Get[part](ctx, b.storage, key)
	if err != nil {
		return none{}, err
	}
	if u.File.Size += sumSizes(q.Part.Blobs) - sumSizes(old.Blobs); u.File.Size > MaxFile {
		return none{}, ErrTooLarge
	}
	if err := b.takeNotes(ctx, q.Part.Blobs); err != nil {
		return none{}, err
	}
	records := map[string]any{key: q.Part, uploadPrefix + q.Upload: u}
	if err := b.storage.PutMany(ctx, records); err != nil {
		return none{}, err
	}
	return none{}, b.retireBlobs(ctx, old.Blobs)
}

// Complete makes a file of the given parts, in the order of their numbers.
func (b *bucket) Complete(ctx context.Context, w stores.Write[uploadRequest]) (*File, error) {
	return stores.Apply(ctx, b.ledger, w, b.complete)
}

func (b *bucket) complete(ctx context.Context, q uploadRequest) (*File, error) {
	u, err := b.findUpload(ctx, q.Key, q.Upload, errInternal)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(q.Parts, func(a, b part) int { return a.Number - b.Number })
	for i, named := range q.Parts {
		p, ok, err := actor.Get[part](ctx, b.storage, formatPartKey(q.Upload, named.Number))
		switch {
		case err != nil:
			return nil, err
		case i > 0 && named.Number == q.Parts[i-1].Number:
			return nil, errInternal
		case !ok || p.ETag != named.ETag:
			return nil, errNoPart
		}
		q.Parts[i] = p
	}
	f, err := joinParts(u.File, q.Parts)
	if err != nil {
		return nil, err
	}
	old, err := b.Head(ctx, q.Key)
	if err != nil {
		return nil, err
	}
	for _, p := range q.Parts {
		if _, err := b.storage.Delete(ctx, formatPartKey(q.Upload, p.Number)); err != nil {
			return nil, err
		}
	}
	if err := b.closeUpload(ctx, q.Upload, u); err != nil {
		return nil, err
	}
	f.Uploaded = time.Now().UnixMilli()
	return f, b.replaceFile(ctx, old, f, nil)
}

// joinParts returns f with the parts as its body. They must be equal in size, but the last may be
// smaller.
func joinParts(f File, parts []part) (*File, error) {
	digest := md5.New()
	f.Blobs = nil
	for i, p := range parts {
		size, first, last := sumSizes(p.Blobs), sumSizes(parts[0].Blobs), i == len(parts)-1
		sum, err := hex.DecodeString(p.ETag)
		switch {
		case err != nil:
			return nil, errNoPart
		case size < minPart && !last:
			return nil, errSmallPart
		case size > first || size < first && !last:
			return nil, errPartSizes
		}
		digest.Write(sum)
		f.Blobs = append(f.Blobs, p.Blobs...)
	}
	f.Size, f.ETag = sumSizes(f.Blobs), fmt.Sprintf("%x-%d", digest.Sum(nil), len(parts))
	return &f, nil
}

// Abort ends an upload, unless it has ended. It is safe to repeat.
func (b *bucket) Abort(ctx context.Context, q uploadRequest) error {
	u, err := b.findUpload(ctx, q.Key, q.Upload, errInternal)
	if errors.Is(err, errNoUpload) {
		return nil
	} else if err != nil {
		return err
	}
	return b.closeUpload(ctx, q.Upload, u)
}

// closeUpload leaves the remaining parts to Sweep, because they may not fit into one batch.
func (b *bucket) closeUpload(ctx context.Context, id string, u upload) error {
	if _, err := b.storage.Delete(ctx, uploadPrefix+id, formatDueKey(u.Due, id)); err != nil {
		return err
	}
	return b.addCleanup(ctx, id, cleanup{At: time.Now().UnixMilli(), Upload: id})
}
