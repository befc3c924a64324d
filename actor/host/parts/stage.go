package parts

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/store/shard"
)

// A part ends when it has reached one of these bounds. Other objects of the shard wait behind it.
const (
	MaxBytes  = 1 << 20
	MaxWrites = 4096
)

// Stage names the parts of one event.
type Stage struct {
	Object actor.ID // never nested
	Name   uint64   // differs from that of the object's earlier stages, even before a restore
}

const nameSize = shard.StageSize

func (s Stage) encodeName() []byte { return binary.BigEndian.AppendUint64(nil, s.Name) }

// key returns the key of the part that ends with a short key.
func (s Stage) key(last []byte) []byte {
	return shard.PartKey(s.Object.Class, s.Object.Key, append(s.encodeName(), last...))
}

// Range returns the range of the keys of the parts.
func (s Stage) Range() shard.ObjectRange { return shard.PrefixRange(s.key(nil)) }

// Store returns the batch that stores ws as a part. The writes are sorted by their short keys,
// and behind those of the part before. Either all are messages, or none.
func (s Stage) Store(ws []shard.Write) []shard.Write {
	size := 0
	for i := range ws {
		size += shard.WriteSize(&ws[i])
	}

	value, last := make([]byte, 0, size), []byte(nil)
	for _, w := range ws {
		last = AppendShortKey(last[:0], w.Key)
		w.Key = last
		value = shard.AppendWrite(value, &w)
	}

	return []shard.Write{{Key: s.key(last), Value: value}}
}

// Commit returns the writes that put the stored parts into effect.
func (s Stage) Commit() []shard.Write { return s.CommitBy(s.Object) }

// CommitBy is Commit for an event of author, which is the object or nested in it.
func (s Stage) CommitBy(author actor.ID) []shard.Write {
	id := s.Object
	record := shard.FoldPrefix + string(s.encodeName()) + author.Key[len(id.Key):]
	return []shard.Write{
		{Key: shard.ImportKey(id.Class, id.Key), Value: []byte(record)},
		{Key: shard.MetaKey(id.Class, id.Key, shard.MetaFolding), Value: []byte{}},
	}
}

// Committed returns the stage that the value of an object's shard.ImportKey names, if any.
func Committed(id actor.ID, record string) (Stage, bool) {
	name, ok := strings.CutPrefix(record, shard.FoldPrefix)
	if !ok || len(name) < nameSize {
		return Stage{}, false
	}
	return Stage{id, binary.BigEndian.Uint64([]byte(name[:nameSize]))}, true
}

// Author returns the activation whose event has written a record that Committed accepts.
func Author(id actor.ID, record string) actor.ID {
	id.Key += record[len(shard.FoldPrefix)+nameSize:]
	return id
}

// Fold returns the batch that applies the part with the writes ws, and removes it.
//
// Messages get their origin only now, as they get their number. A restored cluster has another
// origin, and a receiver would compare the numbers with those of the old one.
func (s Stage) Fold(ws []shard.Write, origin post.Origin) ([]shard.Write, error) {
	removal := shard.Write{Key: s.key(AppendShortKey(nil, ws[len(ws)-1].Key)), Delete: true}
	if !shard.IsMessage(ws[0].Key) {
		return append(slices.Clip(ws), removal), nil
	}

	batch := make([]shard.Write, 0, 2*len(ws)+1)
	for i := range ws {
		m, err := post.DecodeMessage(ws[i].Value)
		if err != nil {
			return nil, err
		}
		m.Origin = origin
		batch = append(batch, m.Writes(s.Object, i)...)
	}
	return append(batch, removal), nil
}

// Finish returns the batch that follows the last Fold.
func (s Stage) Finish() []shard.Write {
	ws := s.Commit()
	for i := range ws {
		ws[i].Value, ws[i].Delete = nil, true
	}
	return ws
}

// Removal returns the batch that removes parts which will never be committed.
func (s Stage) Removal() []shard.Write {
	in := s.Range()
	return []shard.Write{{Key: in.Start, End: in.End, Delete: true}}
}

// Read returns the writes of the first stored part that has a key from from on, or nil. from is
// nil for the first part.
func (s Stage) Read(r shard.Reader, from []byte) (ws []shard.Write, err error) {
	in := s.Range()
	if from != nil {
		in.Start = s.key(AppendShortKey(nil, from))
	}

	failed := r.Scan(in.Start, in.End, false, func(_, value []byte) bool {
		ws, err = Decode(s.Object, bytes.Clone(value))
		return false
	})
	return ws, cmp.Or(failed, err)
}

// ReadMessages is Read for a MessageKey. It returns nil unless the part has messages.
func (s Stage) ReadMessages(r shard.Reader, from []byte) ([]shard.Write, error) {
	ws, err := s.Read(r, from)
	if len(ws) == 0 || !shard.IsMessage(ws[0].Key) {
		return nil, err
	}
	return ws, err
}

// After returns the lowest key behind the writes of a part.
func After(ws []shard.Write) []byte { return append(slices.Clip(ws[len(ws)-1].Key), 0) }

// Decode returns the writes in the value of a part, for the object id. Their values alias b.
func Decode(id actor.ID, b []byte) ([]shard.Write, error) {
	ws, _, err := shard.DecodeWrites(b, nil, math.MaxInt)
	if err != nil || len(ws) == 0 || slices.ContainsFunc(ws, isMalformed) {
		return nil, fmt.Errorf("cannot read a part of a large event of %v: %w", id,
			shard.ErrUnknownRecord)
	}

	for i := range ws {
		ws[i].Key = FullKey(id, ws[i].Key)
	}
	return ws, nil
}

func isMalformed(w shard.Write) bool {
	return w.IsRange() || len(w.Key) == 0 || w.Key[0] > inNested
}

// List returns the stages of a shard that have parts, committed or not. It reads one part of each.
func List(r shard.Reader) (all []Stage, _ error) {
	start, end := shard.PartRange()
	for {
		var key []byte
		err := r.Scan(start, end, false, func(k, _ []byte) bool {
			key = bytes.Clone(k)
			return false
		})
		if err != nil || key == nil {
			return all, err
		}

		start = append(key, 0)
		if s, ok := StageOf(key); ok {
			all, start = append(all, s), s.Range().End
		}
	}
}

// StageOf returns the stage of the part with a key. ok is false for any other key.
func StageOf(key []byte) (_ Stage, ok bool) {
	class, object, name, ok := shard.ParsePartKey(key)
	if !ok || len(name) < nameSize {
		return Stage{}, false
	}
	return Stage{actor.ID{Class: class, Key: object}, binary.BigEndian.Uint64(name)}, true
}
