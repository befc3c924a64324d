package stored

import (
	"bytes"
	"errors"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

// Query selects objects.
type Query struct {
	Class  string   // empty: all
	Prefix string   // key prefix; requires Class
	After  actor.ID // the objects that come after this one; zero: from the first
	Limit  int      // maximum number of objects
	// FailedAlarms selects only the objects that have a failed alarm.
	FailedAlarms bool `json:",omitempty"`
	// Now, in milliseconds since 1970, leaves out the objects that have expired by then. The node
	// that reads a shard sets it.
	Now int64 `json:"-"`
	// Hidden is a class to leave out. The node that reads a shard sets it too.
	Hidden string `json:"-" msgpack:"-"`
}

// pageBytes bounds the total size of the names in one result.
const pageBytes = 1 << 20

// sameObject is how many keys of an object a scan passes before it jumps to the next object.
const sameObject = 32

// Objects returns objects in the order of their classes and keys. more says that others follow.
func Objects(r shard.Reader, q Query) (ids []actor.ID, more bool, err error) {
	for {
		all, more, err := objects(r, q)
		if err == nil {
			isHidden := func(id actor.ID) bool { return id.Class == q.Hidden }
			ids, err = withoutExpired(r, slices.DeleteFunc(slices.Clone(all), isHidden), q.Now)
		}
		if err != nil || len(ids) > 0 || !more || len(all) == 0 {
			return ids, more, err
		}
		q.After = all[len(all)-1] // the caller could not go on from an empty list
	}
}

func objects(r shard.Reader, q Query) (ids []actor.ID, more bool, err error) {
	if q.FailedAlarms {
		return withFailedAlarms(r, q)
	}

	storage, records := shard.ObjectRanges(q.Class, q.Prefix, q.After.Class, q.After.Key)
	a, moreA, err := distinct(r, storage, q.Limit)
	if err != nil {
		return nil, false, err
	}
	b, moreB, err := distinct(r, records, q.Limit)
	if err != nil {
		return nil, false, err
	}
	c, err := closedIn(r, q)
	if err != nil {
		return nil, false, err
	}
	ids, more = Merge(q.Limit, Part{a, moreA}, Part{b, moreB}, c)
	return ids, more, nil
}

// KeysWithStorage returns the keys of all objects of a class that have storage, in no given order.
// It is for classes with few objects. It reads only the last entry of each, so it does not step
// over what an object has deleted before that.
func KeysWithStorage(r shard.Reader, class string) (keys []string, _ error) {
	in, _ := shard.ObjectRanges(class, "", "", "")
	for {
		var last []byte
		err := r.Scan(in.Start, in.End, true, func(k, _ []byte) bool {
			last = bytes.Clone(k)
			return false
		})
		if bad, ok := errors.AsType[*shard.ValueError](err); ok {
			last, err = bad.Key, nil
		}
		_, key, _, ok := shard.ParseObject(last)
		if err != nil || !ok {
			return keys, err
		}
		keys = append(keys, string(key))
		in.End = shard.ObjectPrefix(class, string(key))
	}
}

// distinct returns the objects that have keys in a range, each once. Unlisted records and
// automatic idempotency keys do not count. Unknown records do, so that an export meets them.
func distinct(r shard.Reader, in shard.ObjectRange,
	limit int) (ids []actor.ID, more bool, err error) {
	size := 0
	for jump := true; jump && err == nil; {
		jump = false
		same := 0
		err = scanKeys(r, in.Start, in.End, func(k []byte) bool {
			class, key, rest, ok := shard.ParseObject(k)
			if ok && len(rest) > 0 && rest[0] == shard.MetaHashes && !shard.IsObjectKey(k) {
				in.Start, jump = shard.PrefixEnd(k[:len(k)-len(rest)+1]), true // there may be millions
				return false
			}
			if !ok || shard.IsRecord(k, 0) &&
				(!shard.IsRecord(k, shard.Listed) || shard.IsAutomaticRecord(rest)) {
				return true
			}
			if n := len(ids); n > 0 && string(class) == ids[n-1].Class &&
				string(key) == ids[n-1].Key {
				if same++; same == sameObject {
					in.Start, jump = append(bytes.Clone(k[:1+len(class)+1+len(key)]), 1), true
				}
				return !jump
			}
			if len(ids) == limit || size > pageBytes {
				more = true
				return false
			}
			same = 0
			size += len(class) + len(key)
			ids = append(ids, actor.ID{Class: string(class), Key: string(key)})
			return true
		})
	}
	return ids, more, err
}

// scanKeys is a forward Scan that continues past unreadable values. Otherwise one damaged value
// would keep all objects of its shard out of an export.
func scanKeys(r shard.Reader, start, end []byte, fn func(key []byte) bool) error {
	next := bytes.Clone(start)
	more := true
	visit := func(key, _ []byte) bool {
		next = append(append(next[:0], key...), 0)
		more = fn(key)
		return more
	}

	for more {
		err := r.Scan(bytes.Clone(next), end, false, visit)
		bad, ok := errors.AsType[*shard.ValueError](err)
		if !ok {
			return err
		}

		// Writes that are not stored yet may come before the key, or delete it.
		if err := r.Scan(bytes.Clone(next), bad.Key, false, visit); err != nil || !more {
			return err
		}
		if _, exists, err := r.Get(bad.Key); exists || err != nil {
			more = fn(bad.Key)
		}
		next = append(bytes.Clone(bad.Key), 0)
	}
	return nil
}

// Part is a list of objects in order. More says that others follow, which are not in it.
type Part struct {
	IDs  []actor.ID
	More bool
}

// Merge merges sorted parts and leaves out duplicates. It stops when a part with More runs out,
// because that part's next objects are unknown.
func Merge(limit int, parts ...Part) (ids []actor.ID, more bool) {
	for len(ids) < limit {
		least := -1
		for i, p := range parts {
			if len(p.IDs) == 0 {
				if p.More {
					return ids, true
				}
				continue
			}
			if least < 0 || less(p.IDs[0], parts[least].IDs[0]) {
				least = i
			}
		}
		if least < 0 {
			return ids, false
		}
		id := parts[least].IDs[0]
		ids = append(ids, id)
		for i := range parts {
			if len(parts[i].IDs) > 0 && parts[i].IDs[0] == id {
				parts[i].IDs = parts[i].IDs[1:]
			}
		}
	}
	for _, p := range parts {
		more = more || p.More || len(p.IDs) > 0
	}
	return ids, more
}

func less(a, b actor.ID) bool {
	if a.Class != b.Class {
		return a.Class < b.Class
	}
	return a.Key < b.Key
}
