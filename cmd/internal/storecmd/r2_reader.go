package storecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/stores/r2"
)

// r2Reader reads a bucket: with an r2.Client, or from its records if the role may not call.
type r2Reader interface {
	Get(ctx context.Context, key string) (*r2.Found, error)
	Copy(ctx context.Context, w io.Writer, found *r2.Found) error
	List(ctx context.Context, prefix, delimiter string) iter.Seq2[r2.File, error]
}

// storedR2 reads the records that actor/host/README.md describes.
type storedR2 struct {
	records readRecords
	bucket  actor.ID
}

const r2FilePrefix = "file/"

var (
	errChanged   = errors.New("it changed while it was read; try again")
	errListEnded = errors.New("the list's reader has stopped")
)

// Get reads the description again after a small body, because the two are separate records.
func (r storedR2) Get(ctx context.Context, key string) (*r2.Found, error) {
	var found *r2.Found
	for range maxReadAttempts {
		f, err := r2.FindFile(key, func(record string, into any) (bool, error) {
			return getRecord(ctx, r.records, r.bucket, record, into)
		})
		switch {
		case f == nil || err != nil:
			return nil, err
		case f.Size == 0 || len(f.Blobs) > 0:
			return &r2.Found{File: *f}, nil
		case found != nil && found.File.Version == f.Version:
			return found, nil
		}
		body, err := readRecord[[]byte](ctx, r.records, r.bucket, "body/"+f.Key)
		if err != nil {
			return nil, err
		}
		found = nil
		if body != nil {
			found = &r2.Found{File: *f, Body: *body}
		}
	}
	return nil, errChanged
}

func (r storedR2) Copy(ctx context.Context, w io.Writer, found *r2.Found) error {
	if _, err := w.Write(found.Body); err != nil {
		return err
	}
	for _, e := range found.File.Blobs {
		blob, left := actor.ID{Class: binding.ClassBlob, Key: r.bucket.Key + "/" + e.ID}, e.Size
		err := visitRecords(ctx, r.records, blob, "piece/",
			func(_ string, b []byte) (string, error) {
				n, err := w.Write(b[:min(int64(len(b)), left)])
				left -= int64(n)
				return "", err
			})
		if err != nil {
			return err
		}
		if left > 0 {
			return fmt.Errorf("%w, or put the file again if its blob is lost", errChanged)
		}
	}
	return nil
}

func (r storedR2) List(ctx context.Context, prefix, delimiter string) iter.Seq2[r2.File, error] {
	return func(yield func(r2.File, error) bool) {
		err := visitRecords(ctx, r.records, r.bucket, r2FilePrefix+prefix,
			func(key string, f r2.File) (skipTo string, err error) {
				name, _, ok := strings.Cut(key[len(r2FilePrefix+prefix):], delimiter)
				if ok && delimiter != "" {
					f = r2.File{Key: prefix + name + delimiter}
					skipTo = r2FilePrefix + f.Key + "\xff" // UTF-8 never has this byte
				}
				f.Blobs = nil
				if !yield(f, nil) {
					err = errListEnded
				}
				return skipTo, err
			})
		if err != nil && !errors.Is(err, errListEnded) {
			yield(r2.File{}, err)
		}
	}
}
