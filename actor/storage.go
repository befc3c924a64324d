package actor

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor/internal/private"
)

// Limits of storage.
const (
	MaxStorageKey   = 2048    // bytes; at least one
	MaxStorageValue = 2 << 20 // bytes, encoded
	// A batch beyond one of these is replicated twice, and may have up to 1 GiB.
	MaxBatchBytes  = 8 << 20
	MaxBatchKeys   = 10_000
	MaxKeysPerCall = 128 // of GetMany and Delete
)

// Storage is an object's durable storage. It holds values, encoded by [Marshal], under keys in the
// order of their bytes. A key is any 1 to 2,048 bytes, UTF-8 or not. A value is anything that
// Marshal accepts, up to 2 MiB encoded. nil is a value like any other: Get finds it. An operation
// with an invalid key or value fails with [ErrBadArgument] and writes nothing.
//
// Storage works only with the context of a running event of its own activation, or one derived from
// it. Otherwise every method fails with [ErrNotInEvent]. Each access first makes sure that the
// object has not moved. If it has, this access and all later ones fail with [ErrMoved].
//
// Everything an event writes takes effect as one batch when the event ends, even if it ends with an
// error. [Storage.Sync] begins a new batch. The reply leaves when the batch is durable. Reads see
// writes at once.
type Storage struct {
	backendSlot
	// writes counts changes, so that All knows when entries that it has read ahead may be stale.
	writes atomic.Uint64
	reads  private.Reads
}

// Getter is a source for Get: a Storage or a Tx.
type Getter interface {
	Get(ctx context.Context, key string, into any) (bool, error)
}

// Get returns the value under key as a T, and whether there is one.
func Get[T any](ctx context.Context, g Getter, key string) (T, bool, error) {
	var v T
	ok, err := g.Get(ctx, key, &v)
	return v, ok, err
}

// Value is a stored value, still encoded.
type Value private.Value

func (v Value) bytes() []byte { return private.Value(v).Bytes() }

// Decode stores the value in into, a pointer. The result shares nothing with storage. The zero
// Value is an error; maps return it for keys that were not found.
func (v Value) Decode(into any) error {
	if len(v.bytes()) == 0 {
		return inEvent(CodeBadArgument,
			"cannot read a value as a %T: its key was not found", into)
	}
	return private.Value(v).Decode(into)
}

// Entry is one key with its value.
type Entry struct {
	Key string
	Value
}

// Get stores the value under key in the variable that into points to, and reports whether there is
// one. If there is none, the variable stays as it is.
func (s *Storage) Get(ctx context.Context, key string, into any) (bool, error) {
	if err := checkKey(key); err != nil {
		return false, err
	}
	raw, ok, err := s.backend().Get(ctx, key)
	if err != nil || !ok {
		return false, err
	}
	// into is nil, not a pointer, or a pointer to another type.
	if err := s.reads.Decode(key, raw, into); err != nil {
		return true, inEvent(CodeBadArgument,
			"storage key %.100q: the stored value cannot be read as a %T: %v", key, into,
			err).WithCause(err)
	}
	return true, nil
}

// GetMany returns the values of the keys that exist. It accepts at most 128 keys. For entries in
// order, sort the map's keys or use List.
func (s *Storage) GetMany(ctx context.Context, keys ...string) (map[string]Value, error) {
	if err := checkKeys(keys); err != nil {
		return nil, err
	}
	entries, err := s.backend().GetMany(ctx, distinct(keys))
	if err != nil {
		return nil, err
	}
	values := make(map[string]Value, len(entries))
	for _, e := range s.own(entries) {
		values[e.Key] = e.Value
	}
	return values, nil
}

// PutOption configures a Put.
type PutOption func(*putOptions)

type putOptions = private.PutOptions

// Unconfirmed lets replies, and calls to other objects, leave without waiting for this write. If
// the owner dies just then, a caller may have observed a write that is lost, together with
// everything after it. If the batch contains any other write, replies and calls wait for the whole
// batch. Sync waits for every write.
func Unconfirmed() PutOption { return func(o *putOptions) { o.Unconfirmed = true } }

func applyPutOptions(opts []PutOption) putOptions {
	if len(opts) == 0 { // saves an allocation
		return putOptions{}
	}
	o := new(putOptions)
	for _, opt := range opts {
		if opt != nil {
			opt(o)
		}
	}
	return *o
}

// Put stores value under key. It encodes value before it returns, so later changes of value make no
// difference.
//
// If the activation has read the key into a struct that had no place for some stored fields, and
// value has a struct of that type in the same position, Put keeps those fields. If it cannot tell
// which nested struct they belong to, it fails with [ErrBadArgument]. To drop them, Delete the
// key first.
func (s *Storage) Put(ctx context.Context, key string, value any, opts ...PutOption) error {
	e, err := s.newEntry(ctx, key, value)
	if err != nil {
		return err
	}
	defer s.writes.Add(1)
	return s.backend().Put(ctx, []Entry{e}, applyPutOptions(opts))
}

// PutMany stores up to 10,000 entries: all of them, or none if it fails.
func (s *Storage) PutMany(ctx context.Context, entries map[string]any, opts ...PutOption) error {
	if len(entries) > MaxBatchKeys {
		return inEvent(CodeBatchTooLarge,
			"PutMany of %d keys: a batch has at most %d; nothing was written", len(entries),
			MaxBatchKeys)
	}
	encoded := make([]Entry, 0, len(entries))
	for _, key := range slices.Sorted(maps.Keys(entries)) {
		e, err := s.newEntry(ctx, key, entries[key])
		if err != nil {
			return err
		}
		encoded = append(encoded, e)
	}
	defer s.writes.Add(1)
	return s.backend().Put(ctx, encoded, applyPutOptions(opts))
}

// Delete removes up to 128 keys and returns how many of them existed.
func (s *Storage) Delete(ctx context.Context, keys ...string) (int, error) {
	if err := checkKeys(keys); err != nil {
		return 0, err
	}
	defer s.writes.Add(1)
	return s.backend().Delete(ctx, distinct(keys))
}

// distinct returns the keys sorted and without duplicates.
func distinct(keys []string) []string {
	if len(keys) < 2 {
		return keys
	}
	return slices.Compact(slices.Sorted(slices.Values(keys)))
}

// DeleteAll removes everything that the object has stored, with its alarm, its schedules and its
// index entries. It is part of the event's batch, however much data there is. The replies of
// [Idempotent] calls, the expiry and messages stay. It fails within a transaction.
func (s *Storage) DeleteAll(ctx context.Context) error {
	defer s.writes.Add(1)
	return s.backend().DeleteAll(ctx)
}

// Sync submits what the event has written so far as a batch, and waits until that batch and all
// before it are durable. After an error the batch may or may not take effect.
func (s *Storage) Sync(ctx context.Context) error { return s.backend().Sync(ctx) }

func (s *Storage) newEntry(ctx context.Context, key string, value any) (Entry, error) {
	if err := checkKey(key); err != nil {
		return Entry{}, err
	}
	b, err := Marshal(value)
	if err != nil {
		return Entry{}, inEvent(CodeBadArgument, "storage key %.100q: a %T cannot be stored: %v",
			key, value, err).WithCause(err)
	}
	if s.reads.AnyPartial() {
		if b, err = s.keepUnread(ctx, key, value, b); err != nil {
			return Entry{}, err
		}
	}
	if len(b) > MaxStorageValue {
		return Entry{}, inEvent(CodeBadArgument,
			"Values cannot be larger than %d bytes. A value of size %d was provided.",
			MaxStorageValue, len(b))
	}
	return Entry{key, Value(private.NewValue(b))}, nil
}

func checkKey(key string) error {
	switch {
	case key == "":
		return inEvent(CodeBadArgument, "the storage key is empty: want 1 to %d bytes",
			MaxStorageKey)
	case len(key) > MaxStorageKey:
		return inEvent(CodeBadArgument,
			"Keys cannot be larger than %d bytes. A key of size %d was provided.", MaxStorageKey,
			len(key))
	}
	return nil
}

func checkKeys(keys []string) error {
	if len(keys) > MaxKeysPerCall {
		return inEvent(CodeBadArgument,
			"Maximum number of key value pairs is %d. %d pairs were provided.", MaxKeysPerCall,
			len(keys))
	}
	for _, key := range keys {
		if err := checkKey(key); err != nil {
			return err
		}
	}
	return nil
}

// inEvent returns an error that occurs in an object's code.
func inEvent(code Code, format string, args ...any) *Error {
	return &Error{Code: code, Outcome: Ran, Remote: true, Message: fmt.Sprintf(format, args...)}
}
