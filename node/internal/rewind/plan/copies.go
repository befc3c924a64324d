package plan

import (
	"bytes"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

// heldBytes bounds the batches that all the copies of a Copies hold together.
const heldBytes = 16 << 20

// Copies is a [Copy] for each of many objects of a class, fed by one pass over the backup.
type Copies struct {
	class  string
	keys   []string
	copies map[string]*Copy
	held   int
}

// NewCopies returns copies of objects into themselves. keys is sorted, and not empty.
func NewCopies(class string, keys []string, emit func(key string, ws []shard.Write) error) *Copies {
	c := &Copies{class: class, keys: keys, copies: make(map[string]*Copy, len(keys))}
	for _, key := range keys {
		id := actor.ID{Class: class, Key: key}
		c.copies[key] = NewCopy(id, id, func(ws []shard.Write) error { return emit(key, ws) })
	}
	return c
}

// Keys returns a few ranges with all keys whose writes Add needs. A reader compares each write with
// each range, so a range for each object would take quadratic time.
func (c *Copies) Keys() []shard.ObjectRange {
	ranges := c.copies[c.keys[0]].Keys()
	for i, last := range c.copies[c.keys[len(c.keys)-1]].Keys() {
		ranges[i].End = last.End
	}
	return ranges
}

// Add takes the next writes of the backup, and ignores those of other objects.
func (c *Copies) Add(ws []shard.Write) error { return c.route(ws, (*Copy).Add) }

// Unfolded is [Copy.Unfolded] for all objects.
func (c *Copies) Unfolded() (ranges []shard.ObjectRange) {
	for _, key := range c.keys {
		ranges = append(ranges, c.copies[key].Unfolded()...)
	}
	return ranges
}

// AddParts takes the next writes of the backup to the keys that Unfolded has named.
func (c *Copies) AddParts(ws []shard.Write) error { return c.route(ws, (*Copy).AddParts) }

// End is [Copy.End] for one object.
func (c *Copies) End(key string) (Last, error) {
	defer delete(c.copies, key)
	return c.copies[key].End()
}

func (c *Copies) route(ws []shard.Write, add func(*Copy, []shard.Write) error) error {
	for i := range ws {
		for _, key := range c.concerned(&ws[i]) {
			one := c.copies[key]
			before := one.size
			if err := add(one, ws[i:i+1]); err != nil {
				return err
			}
			c.held += one.size - before
		}
		if c.held > heldBytes {
			if err := c.flush(); err != nil {
				return err
			}
		}
	}
	return nil
}

// concerned returns the keys of the objects that a write may change.
func (c *Copies) concerned(w *shard.Write) []string {
	class, key, prefix := parseOwner(w.Key)
	if w.IsRange() && (prefix == nil || bytes.Compare(w.End, shard.PrefixEnd(prefix)) > 0) {
		return c.keys
	}
	if i, found := slices.BinarySearch(c.keys, key); found && class == c.class {
		return c.keys[i : i+1]
	}
	return nil
}

// parseOwner returns the object of a key that a Copy takes. prefix begins all of the object's keys
// of that kind, or is nil if it has only one.
func parseOwner(b []byte) (class, key string, prefix []byte) {
	if class, key, rest, ok := shard.ParseObject(b); ok {
		return string(class), string(key), b[:len(b)-len(rest)]
	}
	if class, key, name, ok := shard.ParsePartKey(b); ok {
		return class, key, b[:len(b)-len(name)]
	}
	if class, key, ok := shard.ParseImportKey(b); ok {
		return class, key, nil
	}
	class, key, _ = shard.ParseRewindKey(b)
	return class, key, nil
}

func (c *Copies) flush() error {
	for _, key := range c.keys {
		if one := c.copies[key]; one.size > 0 {
			if err := one.flush(); err != nil {
				return err
			}
		}
	}
	c.held = 0
	return nil
}
