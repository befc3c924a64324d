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
// Storage, pages and schedules pass through, so its memory does not grow with them. Other records
// wait for the end: the host bounds their number, and only their last values count.
type Copy struct {
	from, to actor.ID
	emit     func([]shard.Write) error
	// spaces are the prefixes of the source that the host removes as a whole: storage, pages,
	// scratch pages and schedules.
	spaces [4][]byte
	head   []byte // the key of the schedules' head, which waits with the records
	// post is the range of messages and receipts. They are of the present: an old message would
	// have an effect again, and so would one whose receipt is taken back.
	post    shard.ObjectRange
	posted  bool              // the source had any
	records map[string][]byte // by their keys in the source

	removed [4]bool                // the batch begins by removing these spaces
	writes  map[string]shard.Write // of the batch, by their keys in the source
	size    int
}

// NewCopy returns a copy that passes each batch to emit. A batch has its ranges first, and then one
// write for each key.
func NewCopy(from, to actor.ID, emit func([]shard.Write) error) *Copy {
	return &Copy{from: from, to: to, emit: emit, records: map[string][]byte{},
		writes: map[string]shard.Write{},
		head:   work.Object{ID: from}.SchedulesKey(),
		post: shard.ObjectRange{Start: shard.MetaKey(from.Class, from.Key, shard.MetaMessages),
			End: shard.MetaKey(from.Class, from.Key, shard.MetaReceipts+1)},
		spaces: [4][]byte{shard.ObjectPrefix(from.Class, from.Key),
			shard.PagePrefix(from.Class, from.Key),
			shard.AppendPageKey(nil, from.Class, from.Key, shard.Scratch),
			shard.MetaKey(from.Class, from.Key, shard.MetaSchedules)}}
}

// Keys returns the ranges of the keys whose writes Add needs, in order.
func (c *Copy) Keys() []shard.ObjectRange {
	all := func(prefix []byte) shard.ObjectRange {
		return shard.ObjectRange{Start: prefix, End: shard.PrefixEnd(prefix)}
	}
	one := func(key []byte) shard.ObjectRange {
		return shard.ObjectRange{Start: key, End: append(bytes.Clone(key), 0)}
	}
	return []shard.ObjectRange{all(c.spaces[0]), all(c.recordPrefix()),
		one(shard.ImportKey(c.from.Class, c.from.Key)),
		one(shard.RewindKey(c.from.Class, c.from.Key))}
}

func (c *Copy) recordPrefix() []byte {
	n := len(c.spaces[1]) - 1
	return c.spaces[1][:n:n]
}

// Add takes the next writes of the backup. It keeps none of their bytes.
func (c *Copy) Add(ws []shard.Write) error {
	for i := range ws {
		var err error
		switch w := &ws[i]; {
		case w.IsRange():
			err = c.remove(w)
		case bytes.HasPrefix(w.Key, c.spaces[0]), bytes.HasPrefix(w.Key, c.spaces[1]):
			err = c.put(w)
		case bytes.HasPrefix(w.Key, c.spaces[3]) && !bytes.Equal(w.Key, c.head):
			if c.from == c.to {
				err = c.put(w)
			}
		case bytes.Compare(c.post.Start, w.Key) <= 0 && bytes.Compare(w.Key, c.post.End) < 0:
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
	size := shard.WriteSize(&next)
	if len(c.writes) == batchWrites || c.size > 0 && c.size+size > batchBytes {
		if err := c.flush(); err != nil {
			return err
		}
	}
	c.writes[string(w.Key)] = next
	c.size += size
	return nil
}

func (c *Copy) drop(key string, w *shard.Write) {
	c.size -= shard.WriteSize(w)
	delete(c.writes, key)
}

// remove takes the removal of a range. It must cover each space as a whole or not at all, because
// the host can remove no other ranges.
func (c *Copy) remove(w *shard.Write) error {
	scratch := bytes.Equal(w.Key, c.spaces[2])
	for i, start := range c.spaces {
		end := shard.PrefixEnd(start)
		switch {
		case bytes.Compare(w.Key, start) <= 0 && bytes.Compare(end, w.End) <= 0:
			c.removed[i] = i != 3 || c.from == c.to
		case scratch && i == 1:
		case bytes.Compare(w.Key, end) < 0 && bytes.Compare(start, w.End) < 0:
			return fmt.Errorf("the backup removes a range from %s that this version does not know",
				shard.DescribeKey(w.Key))
		}
	}
	for key, old := range c.writes {
		if w.Removes([]byte(key)) {
			c.drop(key, &old)
		}
	}
	maps.DeleteFunc(c.records, func(key string, _ []byte) bool { return w.Removes([]byte(key)) })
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
	for _, key := range slices.Sorted(maps.Keys(c.writes)) {
		batch = append(batch, c.writes[key])
	}
	clear(c.writes)
	if c.removed, c.size = [4]bool{}, 0; len(batch) == 0 {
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
var ErrHalfWritten = errors.New("the object was half written at that moment, " +
	"by a rewind or an import; choose another moment")

// End emits the last batches, and returns what must wait until the object opens.
func (c *Copy) End() (last Last, _ error) {
	if _, ok := c.records[string(shard.ImportKey(c.from.Class, c.from.Key))]; ok {
		return last, ErrHalfWritten
	}
	if b, ok := c.records[string(shard.RewindKey(c.from.Class, c.from.Key))]; ok {
		if rec, err := shard.DecodeRewind(b); err != nil || rec.Undo != "" {
			return last, ErrHalfWritten
		}
	}
	for _, key := range slices.Sorted(maps.Keys(c.records)) {
		name, isRecord := bytes.CutPrefix([]byte(key), c.recordPrefix())
		if !isRecord {
			continue
		}
		value, ok := c.records[key], len(name) > 0
		switch {
		case !ok:
		case name[0] == shard.MetaReply:
			if err := c.put(&shard.Write{Key: []byte(key), Value: value}); err != nil {
				return last, err
			}
		case name[0] == shard.MetaAlarm:
			var rec alarm.Record
			if rec, ok = alarm.DecodeRecord(value); c.from == c.to {
				last.Alarm = &rec
			}
		case name[0] == shard.MetaState:
			last.Version, ok = shard.DecodeVersion(value)
		case key == string(c.head):
			last.Work.Schedules = string(value)
		case name[0] == shard.MetaExpiry:
			last.Work.Expiry = string(value)
		case name[0] == shard.MetaIndexes:
			last.Work.Indexes = string(value)
		default: // the size is measured anew, and the others are about the present
			ok = name[0] == shard.MetaSize || name[0] == shard.MetaSockets ||
				name[0] == shard.MetaRestored || name[0] == shard.MetaHold
		}
		if !ok {
			return last, fmt.Errorf("%s cannot be read: it may come from a newer version",
				shard.DescribeKey([]byte(key)))
		}
	}
	// A copy is for looking. With index entries, Find would return it beside its source, and the
	// application would take it for a second order or auction.
	if last.Posted = c.posted; c.from != c.to {
		last.Work, last.LeftOut = work.Roots{}, last.Work != work.Roots{}
	}
	if _, _, err := (work.Object{ID: c.to}).Reinstate(last.Work, 0); err != nil {
		return last, err // now, while the object is untouched
	}
	return last, c.flush()
}
