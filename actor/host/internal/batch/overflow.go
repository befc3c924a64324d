package batch

import (
	"io"
	"math"

	"github.com/google/btree"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/internal/scan"
	"github.com/ringfence/ringfence/actor/host/limit"
	"github.com/ringfence/ringfence/actor/host/parts"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/store/shard"
)

// File keeps the values of an Overflow. After an error, the event must be dropped.
type File interface {
	io.ReaderAt
	io.WriterAt
}

// Overflow holds the keys, pages and messages of an event that has outgrown a batch: the keys in
// memory, and the values in a file.
type Overflow struct {
	contents
	id   actor.ID
	file File
}

// contents is what a savepoint keeps of an Overflow. The trees share the nodes that have not
// changed since.
type contents struct {
	entries         *btree.BTreeG[entry]
	weight          int   // by limit.Weigh
	bytes           int   // by shard.WriteSize
	end             int64 // of the file
	stores          bool  // a key or a page has got a value
	sent, sentBytes int   // of the messages
}

// entry is the last write to a key.
type entry struct {
	key    string // short: see parts.AppendShortKey
	offset int64
	size   int32 // -1: the key is deleted
	room   int32 // bytes at offset that belong to the key
}

// NewOverflow returns an empty overflow of an object.
func NewOverflow(id actor.ID, f File) *Overflow {
	const degree = 16 // the first write after a savepoint copies a node on each level
	entries := btree.NewG(degree, func(a, b entry) bool { return a.key < b.key })
	return &Overflow{id: id, file: f, contents: contents{entries: entries}}
}

// keepMessages returns an overflow with only the messages of o, or nil if it has none. o may be
// nil.
func (o *Overflow) keepMessages() *Overflow {
	if o == nil || o.sent == 0 {
		return nil
	}

	kept := NewOverflow(o.id, o.file)
	kept.end, kept.sent, kept.sentBytes = o.end, o.sent, o.sentBytes
	o.entries.AscendGreaterOrEqual(probe(parts.MessageKey(o.id, 0)), func(e entry) bool {
		kept.entries.ReplaceOrInsert(e)
		kept.count(e, 1)
		return true
	})
	return kept
}

// Sent returns the number and the bytes of the messages. o may be nil.
func (o *Overflow) Sent() (count, bytes int) {
	if o == nil {
		return 0, 0
	}
	return o.sent, o.sentBytes
}

func (o *Overflow) clone() *contents {
	c := o.contents
	c.entries = c.entries.Clone()
	return &c
}

// Weight returns how much the overflow counts for limit.MaxEvent. Values that savepoints have kept
// count too once they fill most of the file, or a loop of transactions could fill the disk.
func (o *Overflow) Weight() int { return max(o.weight, int(o.end/4)) }

// Bytes returns the size of the writes in the log.
func (o *Overflow) Bytes() int { return o.bytes }

// Len returns the number of keys.
func (o *Overflow) Len() int { return o.entries.Len() }

// Weigh returns how much a key or a page counts for limit.MaxEvent.
func Weigh(w *shard.Write) int { return limit.Weigh(len(probe(w.Key).key)-1, len(w.Value)) }

func probe(key []byte) entry {
	var room [64]byte
	return entry{key: string(parts.AppendShortKey(room[:0], key))}
}

// Spill adds the write of a key or a page to p.Overflow.
func (p *Pending) Spill(w *shard.Write) error {
	kept := int64(0)
	if p.Top != nil && p.Top.overflow != nil {
		kept = p.Top.overflow.end
	}
	p.noteWrite(w)
	return p.Overflow.add(w, kept)
}

// The places of messages. Those in Pending.Writes were sent before the first of the Overflow,
// except for the reply to the message that the event has delivered.
const firstSpilled, placeOfReply = 1 << 16, math.MaxUint64

// SpillMessage adds the record of a new message to p.Overflow. All later ones must follow it there,
// or they would overtake it.
func (p *Pending) SpillMessage(record []byte) error {
	return p.spillMessage(record, firstSpilled+uint64(p.Overflow.sent))
}

func (p *Pending) spillMessage(record []byte, place uint64) error {
	o := p.Overflow
	o.sent++
	o.sentBytes += len(record)
	return p.Spill(&shard.Write{Key: parts.MessageKey(o.id, place), Value: record})
}

// add adds a write. The first kept bytes of the file stay as they are, because a rollback needs
// them. Behind those, a key reuses its place, so the file does not grow with a hot page.
func (o *Overflow) add(w *shard.Write, kept int64) error {
	e := probe(w.Key)
	old, replaces := o.entries.Get(e)
	if replaces {
		e = old
		o.count(old, -1)
	}

	e.size = int32(len(w.Value))
	switch {
	case w.Delete:
		e.size = -1
	case e.size > e.room:
		e.offset, e.room = o.end, max(e.size, e.room+e.room/2)
		o.end += int64(e.room)
	case e.offset < kept:
		e.offset, e.room = o.end, e.size
		o.end += int64(e.room)
	}
	o.entries.ReplaceOrInsert(e)
	o.count(e, 1)
	if w.Delete {
		return nil
	}

	o.stores = o.stores || shard.IsObjectKey(w.Key)
	_, err := o.file.WriteAt(w.Value, e.offset)
	return err
}

func (o *Overflow) count(e entry, sign int) {
	size := max(int(e.size), 0)
	o.weight += sign * limit.Weigh(len(e.key)-1, size)
	o.bytes += sign * (len(o.id.Class) + len(o.id.Key) + len(e.key) + size + shard.WriteOverhead)
}

// Gather moves the keys and pages of Writes to the Overflow, and the messages if that has any. No
// transaction may be open.
func (p *Pending) Gather() (err error) {
	ws, o := p.Writes, p.Overflow
	*p = Pending{Overflow: o, Gates: p.Gates, cleared: p.cleared}

	movesMessages := o.sent > 0
	for i := 0; i < len(ws) && err == nil; i++ {
		switch w := &ws[i]; {
		case movesMessages && i+1 < len(ws) && post.IsNew(&ws[i+1]):
			place := uint64(placeOfReply)
			if n := post.FindPlace(w); n != post.ReplyPlace {
				place = uint64(n)
			}
			err = p.spillMessage(w.Value, place)
			i++
		case !IsData(w):
			p.Add(*w)
		case !o.entries.Has(probe(w.Key)):
			err = p.Spill(w)
		}
	}
	return err
}

// Lookup returns the write to a key of the shard. found is false if there is none.
func (o *Overflow) Lookup(key []byte) (w shard.Write, found bool, err error) {
	if !shard.IsObjectKey(key) {
		return w, false, nil
	}

	e, found := o.entries.Get(probe(key))
	if found {
		w, err = o.load(e)
	}
	return w, found, err
}

func (o *Overflow) load(e entry) (w shard.Write, err error) {
	w = shard.Write{Key: parts.FullKey(o.id, e.key), Delete: e.size < 0}
	if !w.Delete {
		w.Value = make([]byte, e.size)
		_, err = o.file.ReadAt(w.Value, e.offset)
	}
	return w, err
}

// fill adds the writes to a window, which must begin at a key of the object's storage or pages.
func (o *Overflow) fill(w *scan.Window) (err error) {
	first := probe(w.Start)
	last := entry{key: string([]byte{first.key[0] + 1})}
	if class, key, _, ok := shard.ParseObject(w.End); ok && shard.IsObjectKey(w.End) &&
		(actor.ID{Class: string(class), Key: string(key)}) == o.id {
		last = probe(w.End)
	}

	visit := func(e entry) bool {
		if e.key < first.key {
			return false
		}
		if e.key == last.key {
			return w.Reverse
		}

		var write shard.Write
		write, err = o.load(e)
		return err == nil && w.Add(write)
	}

	if w.Reverse {
		o.entries.DescendLessOrEqual(last, visit)
	} else {
		o.entries.AscendRange(first, last, visit)
	}
	return err
}

// Part returns the writes of the part that begins at a key, or nil if none is left. from is nil for
// the first part.
func (o *Overflow) Part(from []byte) (ws []shard.Write, err error) {
	first, size := entry{}, 0
	if from != nil {
		first = probe(from)
	}

	o.entries.AscendGreaterOrEqual(first, func(e entry) bool {
		// A large value goes alone. With others before it, it might not fit into the log's entry.
		if len(ws) > 0 && e.size > parts.MaxBytes {
			return false
		}

		var w shard.Write
		w, err = o.load(e)
		if len(ws) > 0 && shard.IsMessage(w.Key) != shard.IsMessage(ws[0].Key) {
			return false
		}
		ws = append(ws, w)
		size += shard.WriteSize(&w)
		return err == nil && len(ws) < parts.MaxWrites && size < parts.MaxBytes
	})
	return ws, err
}
