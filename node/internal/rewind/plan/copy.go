package plan

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/store/shard"
)

// Bounds of a batch, unless it has only one write. Other objects of the shard wait behind it.
const (
	batchWrites = 4096
	batchBytes  = 1 << 20
)

// Copy turns the writes that a backup has of one object into batches for that or another object.
// Storage, pages, facets, schedules and hashed idempotency keys pass through, so its memory does
// not grow with them. Other records wait for the end: the host bounds their number, and only their
// last values count.
type Copy struct {
	from, to actor.ID
	emit     func([]shard.Write) error
	// spaces are the prefixes of the source that the host removes as a whole: storage, pages,
	// scratch pages, schedules, hashes and the records of facets.
	spaces  [6][]byte
	head    []byte            // the key of the schedules' head, which waits with the records
	posted  bool              // the source had messages or receipts
	records map[string][]byte // by their keys in the source
	parts   map[string]bool   // the keys of the parts of large events that are stored

	removed [6]bool                // the batch begins by removing these spaces
	nested  []shard.Write          // and then these ranges of facets
	writes  map[string]shard.Write // of the batch, by their keys in the source
	size    int
}

// NewCopy returns a copy that passes each batch to emit. A batch has its ranges first, and then one
// write for each key.
func NewCopy(from, to actor.ID, emit func([]shard.Write) error) *Copy {
	_, nested := shard.NestedRanges(from.Class, from.Key)
	return &Copy{from: from, to: to, emit: emit, records: map[string][]byte{},
		writes: map[string]shard.Write{}, parts: map[string]bool{},
		head: work.Object{ID: from}.SchedulesKey(),
		spaces: [6][]byte{shard.ObjectPrefix(from.Class, from.Key),
			shard.PagePrefix(from.Class, from.Key),
			shard.AppendPageKey(nil, from.Class, from.Key, shard.Scratch),
			shard.MetaKey(from.Class, from.Key, shard.MetaSchedules),
			work.Object{ID: from}.HashesPrefix(), nested.Start}}
}

// Keys returns the ranges of the keys whose writes Add needs, in order.
func (c *Copy) Keys() []shard.ObjectRange {
	one := func(key []byte) shard.ObjectRange {
		return shard.ObjectRange{Start: key, End: append(bytes.Clone(key), 0)}
	}
	return []shard.ObjectRange{shard.PrefixRange(c.spaces[0]), shard.PrefixRange(c.recordPrefix()),
		one(shard.ImportKey(c.from.Class, c.from.Key)),
		one(shard.RewindKey(c.from.Class, c.from.Key)), shard.PrefixRange(c.partPrefix())}
}

func (c *Copy) recordPrefix() []byte {
	n := len(c.spaces[1]) - 1
	return c.spaces[1][:n:n]
}

func (c *Copy) takesRecord(key []byte) bool {
	return shard.IsRecord(key, shard.CopiedAs) ||
		c.from == c.to && shard.IsRecord(key, shard.Rewound)
}

// Add takes the next writes of the backup. It keeps none of their bytes.
func (c *Copy) Add(ws []shard.Write) error {
	for i := range ws {
		var err error
		switch w := &ws[i]; {
		case w.IsRange():
			err = c.remove(w)
		case bytes.HasPrefix(w.Key, c.spaces[0]), bytes.HasPrefix(w.Key, c.spaces[1]),
			bytes.HasPrefix(w.Key, c.spaces[4]):
			err = c.put(w)
		case bytes.HasPrefix(w.Key, c.spaces[3]) && !bytes.Equal(w.Key, c.head):
			if c.takesRecord(w.Key) {
				err = c.put(w)
			}
		case bytes.HasPrefix(w.Key, c.spaces[5]):
			_, err = shard.RecordOf(w.Key)
			if c.takesRecord(w.Key) {
				err = c.put(w)
			}
		case bytes.HasPrefix(w.Key, c.partPrefix()):
			c.notePart(w)
		case shard.IsRecord(w.Key, shard.Post):
			c.posted = true
		case w.Delete:
			delete(c.records, string(w.Key))
		default:
			c.records[string(w.Key)] = bytes.Clone(w.Value)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *Copy) put(w *shard.Write) error {
	if old, ok := c.writes[string(w.Key)]; ok {
		c.drop(string(w.Key), &old)
	}
	next := shard.Write{Key: c.rename(w.Key), Value: bytes.Clone(w.Value), Delete: w.Delete}
	if err := c.reserve(&next); err != nil {
		return err
	}
	c.writes[string(w.Key)] = next
	return nil
}

// reserve counts a write that is about to join the batch, and first emits the batch if it is full.
func (c *Copy) reserve(w *shard.Write) error {
	size := shard.WriteSize(w)
	if len(c.writes)+len(c.nested) == batchWrites || c.size > 0 && c.size+size > batchBytes {
		if err := c.flush(); err != nil {
			return err
		}
	}
	c.size += size
	return nil
}

func (c *Copy) drop(key string, w *shard.Write) {
	c.size -= shard.WriteSize(w)
	delete(c.writes, key)
}

// remove takes the removal of a range.
func (c *Copy) remove(w *shard.Write) error {
	remove := c.removeSpaces
	if c.isWithinFacets(w) {
		remove = c.removeNested
	}
	if err := remove(w); err != nil {
		return err
	}

	for key, old := range c.writes {
		if w.Removes([]byte(key)) {
			c.drop(key, &old)
		}
	}
	maps.DeleteFunc(c.records, func(key string, _ []byte) bool { return w.Removes([]byte(key)) })
	maps.DeleteFunc(c.parts, func(key string, _ bool) bool { return w.Removes([]byte(key)) })
	return nil
}

// isWithinFacets reports whether a range has only keys or only records of the source's facets.
func (c *Copy) isWithinFacets(w *shard.Write) bool {
	storage, records := shard.NestedRanges(c.from.Class, c.from.Key)
	isWithin := func(in shard.ObjectRange) bool {
		return bytes.Compare(in.Start, w.Key) <= 0 && bytes.Compare(w.Key, w.End) < 0 &&
			bytes.Compare(w.End, in.End) <= 0
	}
	return isWithin(storage) || isWithin(records)
}

func (c *Copy) removeNested(w *shard.Write) error {
	next := shard.Write{Key: c.rename(w.Key), End: c.rename(w.End), Delete: true}
	err := c.reserve(&next)
	c.nested = append(c.nested, next)
	return err
}

// removeSpaces takes a range that must cover each space as a whole or not at all, because the host
// removes no other ranges.
func (c *Copy) removeSpaces(w *shard.Write) error {
	scratch := bytes.Equal(w.Key, c.spaces[2])
	for i, start := range c.spaces {
		end := shard.PrefixEnd(start)
		switch {
		case bytes.Compare(w.Key, start) <= 0 && bytes.Compare(end, w.End) <= 0:
			c.removed[i] = i == 0 || c.takesRecord(start)
		case scratch && i == 1:
		case bytes.Compare(w.Key, end) < 0 && bytes.Compare(start, w.End) < 0:
			return fmt.Errorf("the backup removes a range from %s that this version does not know",
				shard.DescribeKey(w.Key))
		}
	}
	return nil
}

// rename returns the key that the target has for one of the source.
func (c *Copy) rename(key []byte) []byte {
	head := 1 + len(c.from.Class) + 1
	return slices.Concat(key[:head], []byte(c.to.Key), key[head+len(c.from.Key):])
}

func (c *Copy) flush() error {
	var batch []shard.Write
	for i, start := range c.spaces {
		if c.removed[i] && (i != 2 || !c.removed[1]) {
			start = c.rename(start)
			batch = append(batch,
				shard.Write{Key: start, End: shard.PrefixEnd(start), Delete: true})
		}
	}
	batch = append(batch, c.nested...)
	for _, key := range slices.Sorted(maps.Keys(c.writes)) {
		batch = append(batch, c.writes[key])
	}
	clear(c.writes)
	c.removed, c.nested, c.size = [6]bool{}, nil, 0
	if len(batch) == 0 {
		return nil
	}
	return c.emit(batch)
}

// Last is what the batch has that opens the object.
type Last struct {
	Alarm   *alarm.Record // nil: none
	Version int           // of the state
	Work    work.Roots
	Posted  bool // the source had sent or received messages
	LeftOut bool // it had schedules, an expiry or index entries, which a copy does not get
}

// ErrHalfWritten means that a moment is no source: the object never had that state.
var ErrHalfWritten = errors.New("the object was half written at that restore point, by a rewind " +
	"or an import; choose another restore point")

// End emits the last batches, and returns what must wait until the object opens. It comes after
// AddParts, if Unfolded asks for that.
func (c *Copy) End() (last Last, _ error) {
	b, importing := c.records[string(shard.ImportKey(c.from.Class, c.from.Key))]
	if importing && !shard.IsFold(b) || c.Unfolded() != nil {
		return last, ErrHalfWritten
	}
	if b, ok := c.records[string(shard.RewindKey(c.from.Class, c.from.Key))]; ok {
		if rec, err := shard.DecodeRewind(b); err != nil || rec.Undo != "" {
			return last, ErrHalfWritten
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.records)) {
		key, value, ok := []byte(name), c.records[name], true
		if !bytes.HasPrefix(key, c.recordPrefix()) {
			continue
		}
		rec, err := shard.RecordOf(key)
		switch {
		case !c.takesRecord(key):
			last.LeftOut = last.LeftOut || shard.IsRecord(key, shard.Work|shard.Rewound)
		case rec.Number == shard.MetaAlarm:
			last.Alarm = new(alarm.Record)
			*last.Alarm, ok = alarm.DecodeRecord(value)
		case rec.Number == shard.MetaState:
			last.Version, ok = shard.DecodeVersion(value)
		case rec.Number == shard.MetaSchedules:
			last.Work.Schedules = string(value)
		case rec.Number == shard.MetaExpiry:
			last.Work.Expiry = string(value)
		case rec.Number == shard.MetaIndexes:
			last.Work.Indexes = string(value)
		default:
			err = c.put(&shard.Write{Key: key, Value: value})
		}
		if !ok {
			err = fmt.Errorf("cannot read %s: %w", shard.DescribeKey(key), shard.ErrUnknownRecord)
		}
		if err != nil {
			return last, err
		}
	}
	last.Posted = c.posted
	if _, _, err := (work.Object{ID: c.to}).Reinstate(last.Work, 0); err != nil {
		return last, err // now, while the object is untouched
	}
	return last, c.flush()
}
