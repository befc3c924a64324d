package work

import (
	"bytes"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/host/index"
	"github.com/ringfence/ringfence/ring/util/decode"
	"github.com/ringfence/ringfence/store/shard"
)

// An object has one record with all its index entries. Each entry is repeated under a
// shard.IndexKey, where Find reads it.

// Limits of indexes.
const (
	MaxIndexes    = 16            // that one object is in
	MaxIndexName  = index.MaxName // bytes
	MaxIndexBy    = index.MaxBy   // bytes of a string
	MaxIndexValue = 1 << 10       // bytes
)

// IndexEntry is an object's entry in one index.
type IndexEntry struct {
	Index string
	By    []byte // see EncodeBy; nil: the object has no entry
	Value []byte // msgpack; empty: none
}

// EncodeBy is index.EncodeBy.
func EncodeBy(by any) ([]byte, error) { return index.EncodeBy(by) }

// DecodeBy is index.DecodeBy.
func DecodeBy(b []byte) any { return index.DecodeBy(b) }

// Indexes returns the object's entries, sorted by the name of the index.
func (o Object) Indexes() (all []IndexEntry, _ error) {
	b, ok, err := o.Get(o.key(shard.MetaIndexes))
	if !ok {
		return nil, err
	}
	d := decode.Reader{Rest: b}
	for d.Format(format); len(d.Rest) > 0; {
		all = append(all, IndexEntry{string(d.Bytes()), d.Bytes(), d.Bytes()})
	}
	return all, d.End("the record of index entries")
}

func (o Object) indexKey(e *IndexEntry) []byte {
	return shard.IndexKey(o.ID.Class, e.Index, e.By, o.ID.Key)
}

// SetIndex returns the writes that set or remove the object's entry in an index.
func (o Object) SetIndex(e IndexEntry) (ws []shard.Write, _ error) {
	if err := index.CheckName(e.Index); err != nil {
		return nil, o.refuse("cannot set an index entry: %v", err)
	}
	if len(e.Value) > MaxIndexValue && e.By != nil {
		return nil, o.refuse("cannot set the entry in the index %q: its value has %d bytes, and "+
			"at "+
			"most 1 KiB is allowed", e.Index, len(e.Value))
	}
	all, err := o.Indexes()
	if err != nil {
		return nil, err
	}
	i, has := slices.BinarySearchFunc(all, e.Index, func(x IndexEntry, name string) int {
		return strings.Compare(x.Index, name)
	})
	sameKey := has && bytes.Equal(all[i].By, e.By)
	if !has && e.By == nil || sameKey && bytes.Equal(all[i].Value, e.Value) {
		return nil, nil
	}
	if has {
		if !sameKey {
			ws = append(ws, remove(o.indexKey(&all[i])))
		}
		all = slices.Delete(all, i, i+1)
	}
	if e.By != nil {
		all, ws = slices.Insert(all, i, e), append(ws, put(o.indexKey(&e), e.Value))
	}
	switch {
	case len(all) > MaxIndexes:
		return nil, o.refuse("cannot set the entry in the index %q: the object is in %d indexes, "+
			"which is the limit", e.Index, MaxIndexes)
	case len(all) == 0:
		return append(ws, remove(o.key(shard.MetaIndexes))), nil
	}
	b := []byte{format}
	for _, x := range all {
		b = appendText(appendText(appendText(b, x.Index), x.By), x.Value)
	}
	return append(ws, put(o.key(shard.MetaIndexes), b)), nil
}

func (o Object) clearIndexes() (ws []shard.Write, _ error) {
	all, err := o.Indexes()
	if err != nil || len(all) == 0 {
		return nil, err
	}
	for i := range all {
		ws = append(ws, remove(o.indexKey(&all[i])))
	}
	return append(ws, remove(o.key(shard.MetaIndexes))), nil
}
