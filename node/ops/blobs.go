package ops

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/admin/value"
)

// The storage keys of R2 that concern blobs. Their format is in actor/host/README.md. That code
// cannot be used here, because programs without Workers must not link it.
const (
	filePrefix  = "file/"
	partPrefix  = "part/"
	duePrefix   = "due/"
	blobSizeKey = "size"
)

// record is a key of a bucket. Most values are bodies, which nobody here needs to decode.
type record struct {
	Key   value.Text
	Value json.RawMessage
}

// neededBlob is a blob without which a file or an open upload cannot be read.
type neededBlob struct {
	Object string // Class/Key
	Size   int64
	Owner  string // names the file or the upload
	Remedy string `json:",omitempty"`
}

func nameBlob(bucket, id string) string { return binding.ClassBlob + "/" + bucket + "/" + id }

// listNeeded returns the blobs of a file or a part. A malformed record has none.
func (r record) listNeeded(bucket string) (blobs []neededBlob) {
	var b neededBlob
	if key, ok := strings.CutPrefix(string(r.Key), filePrefix); ok {
		b.Owner = fmt.Sprintf("file %q of bucket %q", key, bucket)
		b.Remedy = "put the file again or delete it"
	} else if key, ok := strings.CutPrefix(string(r.Key), partPrefix); ok {
		upload, _, _ := strings.Cut(key, "/")
		b.Owner = fmt.Sprintf("multipart upload %q of bucket %q", upload, bucket)
		b.Remedy = "abort the upload"
	} else {
		return nil
	}
	var v struct {
		Blobs []struct {
			ID   string
			Size int64
		}
	}
	_ = json.Unmarshal(r.Value, &v) // the bucket cannot read it either
	for _, e := range v.Blobs {
		b.Object, b.Size = nameBlob(bucket, e.ID), e.Size
		blobs = append(blobs, b)
	}
	return blobs
}

// listRetired returns the blobs that a clean-up will drop, unless an upload commits them before.
func (r record) listRetired(bucket string) (objects []string) {
	var v struct{ Blobs []string }
	if strings.HasPrefix(string(r.Key), duePrefix) && json.Unmarshal(r.Value, &v) == nil {
		for _, id := range v.Blobs {
			objects = append(objects, nameBlob(bucket, id))
		}
	}
	return objects
}

// ListBlobs yields the blobs of an object, which has none unless it is an R2 bucket. list is
// Client.Objects, or a node's equivalent. It ends with the first error.
func ListBlobs(ctx context.Context, list func(context.Context, ObjectsRequest) (*Objects, error),
	object string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		bucket, more := strings.CutPrefix(object, binding.ClassR2+"/")
		for q := (ObjectsRequest{Class: binding.ClassBlob, Prefix: bucket + "/"}); more; {
			page, err := list(ctx, q)
			if err != nil {
				yield("", err)
				return
			}
			for _, o := range page.Objects {
				// A blob with a further slash belongs to a bucket with a longer name.
				random := strings.TrimPrefix(o.Key, q.Prefix)
				if !strings.Contains(random, "/") && !yield(o.Object, nil) {
					return
				}
			}
			q.Cursor, more = page.Cursor, page.Cursor != ""
		}
	}
}

// How many records FindBrokenFiles reads at a time, and how many of them it checks at once.
const (
	checkPage  = 1000
	checkSlots = 16
)

// FindBrokenFiles describes each file and each multipart upload of an R2 bucket whose blobs are
// absent or incomplete. It ends with the first error.
func (c *Client) FindBrokenFiles(ctx context.Context, bucket string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for _, prefix := range []value.Text{filePrefix, partPrefix} {
			q := StorageRequest{Object: binding.ClassR2 + "/" + bucket, Prefix: prefix,
				Limit: checkPage}
			for from := new(value.Text); from != nil; {
				q.From = *from
				broken, next, err := c.checkRecords(ctx, bucket, &q)
				from = next
				if err != nil {
					yield("", err)
					return
				}
				for _, owner := range broken {
					if !yield(owner, nil) {
						return
					}
				}
			}
		}
	}
}

// checkRecords is FindBrokenFiles for one page.
func (c *Client) checkRecords(ctx context.Context, bucket string,
	q *StorageRequest) (broken []string, next *value.Text, _ error) {
	page, err := askJSON[struct {
		Storage []record
		Next    *value.Text
	}](ctx, c, "storage", q)
	if err != nil {
		return nil, nil, err
	}
	var blobs []neededBlob
	for _, r := range page.Storage {
		blobs = append(blobs, r.listNeeded(bucket)...)
	}
	sizes, errs := make([]int64, len(blobs)), make([]error, checkSlots)
	var running sync.WaitGroup
	for slot := range checkSlots {
		running.Go(func() {
			for i := slot; i < len(blobs) && errs[slot] == nil; i += checkSlots {
				sizes[i], errs[slot] = c.readBlobSize(ctx, blobs[i].Object)
			}
		})
	}
	running.Wait()
	for i, b := range blobs {
		if sizes[i] < b.Size {
			broken = append(broken, b.Owner)
		}
	}
	return slices.Compact(broken), page.Next, cmp.Or(errs...)
}

// readBlobSize returns 0 if the blob does not exist.
func (c *Client) readBlobSize(ctx context.Context, object string) (size int64, _ error) {
	page, err := c.Storage(ctx, StorageRequest{Object: object, Prefix: blobSizeKey, Limit: 1})
	if err == nil && len(page.Storage) > 0 {
		err = actor.Unmarshal(page.Storage[0].Value, &size)
	}
	return size, err
}
