package js

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/host/limit"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/private"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
	"github.com/ringfence/ringfence/actor/workers/js/internal/value"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// Keys go straight to the host, because the limits of actor.Storage are smaller than Cloudflare's.

// storedKey returns the key under which a key of JavaScript is stored.
func storedKey(key string) string { return cmp.Or(key, program.EmptyKey) }

func (s *step) get(a engine.Args) (any, error) {
	found, raw, err := s.read(a.Text(0))
	if err == nil {
		s.noteRead(a.Text(0), raw)
	}
	return found, err
}

// read returns a key's value in a list, or nil if there is none.
func (s *step) read(key string) (found any, raw []byte, _ error) {
	raw, ok, err := s.in.object.host.Get(s.ctx, storedKey(key))
	if !ok || err != nil {
		return nil, nil, err
	}
	tree, err := s.decodeStored(raw)
	return []any{tree}, raw, err
}

// decodeStored returns the tree of a stored value. For loaded code that is the msgpack itself,
// because a tree may be a hundred times as large, and must then count in that code's own heap.
func (s *step) decodeStored(raw []byte) (any, error) {
	if s.in.guest != nil {
		return raw, nil
	}
	return value.Decode(raw)
}

// getManyBytes is the size after which getMany leaves the other keys to its next call.
const getManyBytes = 1 << 20

// getMany returns the results of get for the first keys of a list, at least for one.
func (s *step) getMany(a engine.Args) (any, error) {
	var all []any
	for keys, size := a.List(0), 0; len(all) < len(keys) && size < getManyBytes; {
		found, raw, err := s.read(keys.Text(len(all)))
		if err != nil {
			return nil, err
		}
		all, size = append(all, found), size+len(raw)
	}
	return all, nil
}

// put stores all pairs, or none.
func (s *step) put(a engine.Args) (any, error) {
	pairs := a.List(1)
	entries := make([]actor.Entry, len(pairs)/2)
	growth := 0
	for i := range entries {
		e, err := s.newEntry(pairs.Text(2*i), pairs[2*i+1])
		if err != nil {
			return nil, err
		}
		old, err := s.trackedSize(e.Key)
		if err != nil {
			return nil, err
		}
		entries[i] = e
		growth += entrySize(e) - old
	}

	o := s.in.object
	err := o.host.Put(s.ctx, entries, private.PutOptions{Unconfirmed: a.Bool(0)})
	if err == nil {
		o.keySize.add(growth)
	}
	return nil, err
}

func (s *step) newEntry(key string, tree any) (actor.Entry, error) {
	b, err := value.Append(nil, tree)
	if err == nil {
		b, err = actor.Marshal(codec.SharedRaw(codec.Trim(b))) // checks it
	}
	if err != nil {
		return actor.Entry{}, err
	}

	switch {
	case len(key) > limit.MaxKey:
		err = refuseKeys("cannot store a key of %d bytes: the limit is %d; use its hash as the key",
			len(key), limit.MaxKey)
	case len(b) > limit.MaxValue:
		err = refuseKeys("cannot store a value of %d bytes: the limit is %d; split it, or put it "+
			"in R2", len(b), limit.MaxValue)
	case key == "" || len(key) > actor.MaxStorageKey || len(b) > actor.MaxStorageValue:
		err = s.checkUpgraded()
	}
	return actor.Entry{Key: storedKey(key), Value: hosting.NewValue(b)}, err
}

// checkUpgraded comes before an entry that the previous release would misread, or refuse to import.
func (s *step) checkUpgraded() error {
	check := s.in.iso.rt.cfg.CheckUpgraded
	if check == nil {
		return nil
	}
	if err := check(); err != nil {
		return refuseKeys("cannot store an empty key, a key above %d bytes or a value above %d "+
			"bytes yet: %v", actor.MaxStorageKey, actor.MaxStorageValue, err)
	}
	return nil
}

func refuseKeys(format string, args ...any) error {
	return &actor.Error{Code: actor.CodeBadArgument, Outcome: actor.Ran, Remote: true,
		Message: fmt.Sprintf(format, args...)}
}

// delete deletes all keys, or none.
func (s *step) delete(a engine.Args) (any, error) {
	keys := texts(a.List(0))
	for i, key := range keys {
		keys[i] = storedKey(key)
	}
	slices.Sort(keys)
	keys = slices.Compact(keys)

	freed := 0
	for _, key := range keys {
		size, err := s.trackedSize(key)
		if err != nil {
			return nil, err
		}
		freed += size
	}

	o := s.in.object
	existed, err := o.host.Delete(s.ctx, keys)
	if err == nil {
		o.keySize.add(-freed)
	}
	return existed, err
}

// maxListBytes bounds the result of storage.list, which Go and the isolate both hold.
const maxListBytes = 64 << 20

// list returns whether it has stopped at the given bytes, followed by keys and values in turn.
// Without bytes, it returns the whole list or fails. The result is nil if the range is empty.
func (s *step) list(a engine.Args) (any, error) {
	// No key of JavaScript has the byte 0xff, so this also leaves out our own keys.
	prefix, pageBytes := a.Text(2), a.Int(5)
	o := actor.ListOptions{Start: max(a.Text(0), prefix), End: prefix + "\xff", Reverse: a.Bool(3),
		Limit: a.Int(4)}
	if end, ok := a.Any(1).(string); ok {
		o.End = min(o.End, end)
	}
	if o.Start >= o.End {
		return nil, nil
	}

	entries, more, err := s.listEntries(o, cmp.Or(pageBytes, maxListBytes))
	if more && pageBytes == 0 {
		return nil, refuseKeys("cannot list more than %d MiB at once; pass a limit and continue "+
			"with startAfter, or iterate over storage.kv.list()", maxListBytes>>20)
	}

	page := append(make([]any, 0, 1+2*len(entries)), more)
	for i := 0; i < len(entries) && err == nil; i++ {
		var tree any
		tree, err = s.decodeStored(hosting.SharedBytes(entries[i].Value))
		page = append(page, entries[i].Key, tree)
	}
	return page, err
}

// listEntries is hosting.Backend.List with the empty key in its place.
func (s *step) listEntries(o actor.ListOptions, maxBytes int) ([]actor.Entry, bool, error) {
	host := s.in.object.host
	entries, more, err := host.List(s.ctx, o, maxBytes)
	isFull := more || o.Limit > 0 && len(entries) == o.Limit
	if err != nil || o.Start != "" || o.Reverse && isFull {
		return entries, more, err
	}

	raw, ok, err := host.Get(s.ctx, program.EmptyKey)
	empty := actor.Entry{Value: hosting.NewValue(raw)}
	switch {
	case !ok:
	case o.Reverse:
		entries = append(entries, empty)
	default:
		entries = slices.Insert(entries, 0, empty)
		if o.Limit > 0 {
			entries = entries[:min(len(entries), o.Limit)]
		}
	}
	return entries, more, err
}
