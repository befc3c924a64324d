package kv

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
)

// Get returns the entry of each key, or nil if it has none.
func (n *namespace) Get(ctx context.Context, keys []string) ([]*Entry, error) {
	switch {
	case len(keys) == 0:
		return nil, actor.Fail(invalid, "You must request a minimum of 1 key")
	case len(keys) > maxGetKeys:
		return nil, actor.Fail(invalid, "You can request a maximum of %d keys", maxGetKeys)
	}
	if err := checkKeys(keys...); err != nil {
		return nil, err
	}
	entries, total, now := make([]*Entry, len(keys)), 0, time.Now().Unix()
	for i, key := range keys {
		h, found, err := actor.Get[head](ctx, n.storage, headPrefix+key)
		if err != nil {
			return nil, err
		}
		if !found || h.hasExpired(now) {
			continue
		}
		if total += h.Size; total > MaxValue {
			return nil, actor.Fail(tooLarge, "Total size of request exceeds the limit of %dMB",
				MaxValue>>20)
		}
		value, err := n.readValue(ctx, key, h)
		if err != nil {
			return nil, err
		}
		entries[i] = &Entry{Value: value, Metadata: h.Metadata, Expiration: h.Expiration}
	}
	return entries, nil
}

func (n *namespace) readValue(ctx context.Context, key string, h head) ([]byte, error) {
	if h.Parts == "" {
		return h.Value, nil
	}
	var parts [][]byte
	for _, name := range nameParts(h.Parts, h.Size) {
		part, found, err := actor.Get[codec.SharedBytes](ctx, n.storage, name)
		if err != nil {
			return nil, err
		}
		if !found {
			return nil, fmt.Errorf("cannot read the key %q: the record %s is missing; "+
				"write the key again", key, name)
		}
		parts = append(parts, part)
	}
	if len(parts) == 1 {
		return parts[0], nil
	}
	return bytes.Join(parts, nil), nil
}

// Query selects a page of keys.
type Query struct {
	Prefix string `json:"prefix,omitempty"`
	Cursor string `json:"cursor,omitempty"`
	Limit  int    `json:"limit,omitempty"` // 0 or less: the maximum
}

// Page has keys in the order of their bytes. The list is complete when Cursor is empty.
type Page struct {
	Keys   []Key  `json:"keys"`
	Cursor string `json:"cursor,omitempty"`
}

// Key describes an entry without its value.
type Key struct {
	Name       string `json:"name"`
	Size       int    `json:"size"`
	Expiration int64  `json:"expiration,omitempty"`
	Metadata   string `json:"metadata,omitempty"`
}

// maxScanned bounds the time of a List that meets many expired keys.
const maxScanned = 10_000

// List returns a page of keys.
func (n *namespace) List(ctx context.Context, q Query) (Page, error) {
	after, err := base64.RawURLEncoding.DecodeString(q.Cursor)
	switch {
	case err != nil || len(after) > maxKey:
		return Page{}, actor.Fail(invalid, "Invalid cursor. Please use that of the previous page.")
	case len(q.Prefix) > maxKey:
		return Page{}, refuseLongKey(q.Prefix)
	case q.Limit > maxListKeys:
		return Page{}, actor.Fail(invalid, "Invalid key_count_limit of %d. "+
			"Please specify an integer less than %d.", q.Limit, maxListKeys)
	case q.Limit <= 0:
		q.Limit = maxListKeys
	}
	page := Page{Keys: []Key{}}
	scanned := 0
	last := ""
	now := time.Now().Unix()
	for record, err := range n.storage.All(ctx,
		actor.ListOptions{Prefix: headPrefix + q.Prefix, StartAfter: headPrefix + string(after)}) {
		if err != nil {
			return Page{}, err
		}
		if len(page.Keys) == q.Limit || scanned == maxScanned {
			page.Cursor = base64.RawURLEncoding.EncodeToString([]byte(last))
			break
		}
		var h head
		if err := record.Decode(&h); err != nil {
			return Page{}, err
		}
		scanned, last = scanned+1, record.Key[len(headPrefix):]
		if !h.hasExpired(now) {
			page.Keys = append(page.Keys, Key{last, h.Size, h.Expiration, h.Metadata})
		}
	}
	return page, nil
}
