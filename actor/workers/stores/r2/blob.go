package r2

import (
	"context"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/workers/binding"
)

// BlobClass is the class of blobs. A blob is a sequence of pieces, which never change.
var BlobClass = actor.Define(binding.ClassBlob, newBlob, actor.Internal())

const sizeKey = "size"

var errNoBlob = fail(10007, "The object's data does not exist. It was replaced or deleted more "+
	"than an hour ago, or its bucket was imported without the class "+binding.ClassBlob+".")

type blob struct{ storage *actor.Storage }

func newBlob(_ context.Context, s *actor.State) (*blob, error) { return &blob{s.Storage()}, nil }

// nameBlob puts the bucket into the key. So tools can select the blobs of a bucket, and a copy of a
// bucket under another name cannot drop those of the original.
func nameBlob(bucket, id string) actor.ID {
	return actor.ID{Class: binding.ClassBlob, Key: bucket + "/" + id}
}

func formatPieceKey(offset int64) string { return fmt.Sprintf("piece/%04d", offset/pieceSize) }

type piece struct {
	Offset int64             `json:"offset"`
	Data   codec.SharedBytes `json:"data"`
}

// Append adds the next piece, and ignores a repeated one. It refuses a gap: a slow upload would
// otherwise refill a blob after its Drop, and nothing would drop it again.
func (b *blob) Append(ctx context.Context, p piece) error {
	size, _, err := actor.Get[int64](ctx, b.storage, sizeKey)
	switch {
	case err != nil || p.Offset < size:
		return err
	case p.Offset > size:
		return errNoNote
	case size%pieceSize != 0 || size >= maxBlob || len(p.Data) > pieceSize:
		return errInternal
	}
	return b.storage.PutMany(ctx,
		map[string]any{formatPieceKey(size): p.Data, sizeKey: size + int64(len(p.Data))})
}

type span struct {
	Offset int64 `json:"offset"`
	Length int64 `json:"length"`
}

// Read returns the start of a span: at least one byte, and at most the rest of that piece. The
// result is a byte string, encoded already, so that a whole piece leaves without a copy.
func (b *blob) Read(ctx context.Context, s span) (codec.SharedRaw, error) {
	if s.Offset < 0 || s.Length < 1 {
		return nil, errInternal
	}

	stored, _, err := actor.Get[codec.SharedRaw](ctx, b.storage, formatPieceKey(s.Offset))
	if err != nil {
		return nil, err
	}
	var data codec.SharedBytes
	if err := actor.Unmarshal(stored, &data); err != nil {
		return nil, err
	}

	from, size := s.Offset%pieceSize, int64(len(data))
	switch {
	case from >= size:
		return nil, errNoBlob
	case from == 0 && s.Length >= size:
		return stored, nil
	}
	return actor.Marshal([]byte(data[from : from+min(s.Length, size-from)]))
}

// Drop deletes the blob. DeleteAll alone would keep the receipt of this message forever.
func (b *blob) Drop(ctx context.Context) error {
	if err := b.storage.DeleteAll(ctx); err != nil {
		return err
	}
	return b.storage.SetExpiry(ctx, time.Now())
}
