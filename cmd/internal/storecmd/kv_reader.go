package storecmd

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/stores"
	"github.com/ringfence/ringfence/actor/workers/stores/kv"
)

// kvReader reads a namespace: by calls, or from its records if the role may not call.
type kvReader interface {
	// readKeys returns the entry of each key, or nil. It has the limits of a Worker's get.
	readKeys(ctx context.Context, keys []string) ([]*kv.Entry, error)
	visitKeys(ctx context.Context, prefix string, visit func(kv.Key) error) error
	visitEntries(ctx context.Context, prefix string, visit func(kv.Entry) error) error
}

// The size of one read. It bounds memory, and the time for which the Worker's calls wait.
const (
	kvReadKeys  = 100
	kvReadBytes = 4 << 20
)

// isRefusal reports whether a store has answered with an error. The cluster then works.
func isRefusal(err error) bool {
	e, ok := errors.AsType[*actor.Error](err)
	return ok && e.Code == actor.CodeApp
}

// visitKVValues visits the keys in order, whatever the size of their values. Absent ones get nil.
func visitKVValues(ctx context.Context, r kvReader, keys []string,
	visit func(string, *kv.Entry) error) error {
	for size := kvReadKeys; len(keys) > 0; {
		group := keys[:min(size, len(keys))]
		entries, err := r.readKeys(ctx, group)
		if isRefusal(err) && len(group) > 1 { // the values are too large together
			size = max(len(group)/4, 1)
			continue
		}
		if err != nil {
			return err
		}
		for i, e := range entries {
			if err := visit(group[i], e); err != nil {
				return err
			}
		}
		keys = keys[len(group):]
	}
	return nil
}

// VisitKVValues visits the keys of a namespace in order. Absent ones get nil.
func VisitKVValues(ctx context.Context, namespace actor.Ref, keys []string,
	visit func(string, *kv.Entry) error) error {
	return visitKVValues(ctx, calledKV{namespace}, keys, visit)
}

// ListKVKeys yields the names of a namespace's keys. An error ends the loop.
func ListKVKeys(ctx context.Context, namespace actor.Ref) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		err := calledKV{namespace}.visitKeys(ctx, "", func(k kv.Key) error {
			if !yield(k.Name, nil) {
				return errListEnded
			}
			return nil
		})
		if err != nil && !errors.Is(err, errListEnded) {
			yield("", err)
		}
	}
}

type calledKV struct{ namespace actor.Ref }

func (r calledKV) readKeys(ctx context.Context, keys []string) (entries []*kv.Entry, err error) {
	err = stores.Read(ctx, r.namespace, "Get", keys, &entries)
	return entries, err
}

func (r calledKV) visitKeys(ctx context.Context, prefix string, visit func(kv.Key) error) error {
	for q := (kv.Query{Prefix: prefix}); ; {
		var page kv.Page
		if err := stores.Read(ctx, r.namespace, "List", q, &page); err != nil {
			return err
		}
		for _, k := range page.Keys {
			if err := visit(k); err != nil {
				return err
			}
		}
		if q.Cursor = page.Cursor; q.Cursor == "" {
			return nil
		}
	}
}

// visitEntries takes only names and sizes from the list. Metadata and expiry come with the value,
// so they belong to it even if the key is written in between.
func (r calledKV) visitEntries(ctx context.Context, prefix string,
	visit func(kv.Entry) error) error {
	var keys []string
	size := 0
	flush := func() error {
		group := keys
		keys, size = nil, 0
		return visitKVValues(ctx, r, group, func(key string, e *kv.Entry) error {
			if e == nil {
				return nil
			}
			e.Key = key
			return visit(*e)
		})
	}
	err := r.visitKeys(ctx, prefix, func(k kv.Key) (err error) {
		if len(keys) == kvReadKeys || size+k.Size > kvReadBytes {
			err = flush()
		}
		keys, size = append(keys, k.Name), size+k.Size
		return err
	})
	if err != nil {
		return err
	}
	return flush()
}

// storedKV reads the records that actor/host/README.md describes.
type storedKV struct {
	records   readRecords
	namespace actor.ID
}

const kvHeadPrefix = "key/"

type kvHead struct {
	Size       int    `json:"size"`
	Value      []byte `json:"value"`
	Parts      string `json:"parts"`
	Metadata   string `json:"metadata"`
	Expiration int64  `json:"expiration"`
}

func (h *kvHead) hasExpired() bool {
	return kv.Entry{Expiration: h.Expiration}.HasExpired(time.Now().Unix())
}

func (r storedKV) readKeys(ctx context.Context, keys []string) (entries []*kv.Entry, _ error) {
	size := 0
	for _, key := range keys {
		e, err := r.readEntry(ctx, key, nil)
		if err != nil {
			return nil, err
		}
		entries = append(entries, e)
		if e != nil {
			size += len(e.Value)
		}
		if size > kv.MaxValue {
			return nil, &actor.Error{Code: actor.CodeApp, Message: "the values are too large"}
		}
	}
	return entries, nil
}

// readEntry returns a key's entry, or nil. h is its head, if that is known. Parts never change, but
// a write removes them, and the key is then read again.
func (r storedKV) readEntry(ctx context.Context, key string, h *kvHead) (_ *kv.Entry, err error) {
	for range maxReadAttempts {
		if h == nil {
			h, err = readRecord[kvHead](ctx, r.records, r.namespace, kvHeadPrefix+key)
		}
		if err != nil || h == nil || h.hasExpired() {
			return nil, err
		}
		if h.Parts != "" {
			h.Value = slices.Grow(h.Value, min(h.Size, kv.MaxValue))
			err = visitRecords(ctx, r.records, r.namespace, "part/"+h.Parts+"/",
				func(_ string, part []byte) (string, error) {
					h.Value = append(h.Value, part...)
					return "", nil
				})
		}
		if err != nil || len(h.Value) == h.Size {
			return &kv.Entry{Key: key, Value: h.Value, Metadata: h.Metadata,
				Expiration: h.Expiration}, err
		}
		h = nil
	}
	return nil, fmt.Errorf("the value of %q keeps changing or is incomplete; try again, or use a "+
		"certificate with the role admin", key)
}

func (r storedKV) visitHeads(ctx context.Context, prefix string,
	visit func(string, *kvHead) error) error {
	return visitRecords(ctx, r.records, r.namespace, kvHeadPrefix+prefix,
		func(name string, h kvHead) (string, error) {
			if h.hasExpired() {
				return "", nil
			}
			return "", visit(strings.TrimPrefix(name, kvHeadPrefix), &h)
		})
}

func (r storedKV) visitKeys(ctx context.Context, prefix string, visit func(kv.Key) error) error {
	return r.visitHeads(ctx, prefix, func(key string, h *kvHead) error {
		return visit(kv.Key{Name: key, Size: h.Size, Expiration: h.Expiration,
			Metadata: h.Metadata})
	})
}

func (r storedKV) visitEntries(ctx context.Context, prefix string,
	visit func(kv.Entry) error) error {
	return r.visitHeads(ctx, prefix, func(key string, h *kvHead) error {
		e, err := r.readEntry(ctx, key, h)
		if err != nil || e == nil {
			return err
		}
		return visit(*e)
	})
}
