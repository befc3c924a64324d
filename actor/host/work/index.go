package work

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/ringfence/ringfence/ring/decode"
	"github.com/ringfence/ringfence/store/shard"
)

// An object has one record with all its index entries. Each entry is repeated under a
// shard.IndexKey, where Find reads it.

// Limits of indexes.
const (
	MaxIndexes    = 16      // that one object is in
	MaxIndexName  = 64      // bytes
	MaxIndexBy    = 1 << 10 // bytes of a string
	MaxIndexValue = 1 << 10 // bytes
)

// IndexEntry is an object's entry in one index.
type IndexEntry struct {
	Index string
	By    []byte // see EncodeBy; nil: the object has no entry
	Value []byte // msgpack; empty: none
}

// The kinds of what an index is sorted by, in their order.
const (
	byInteger = 1 + iota
	byTime
	byString
)

// EncodeBy returns bytes that sort as integers, times and strings do in an index.
func EncodeBy(by any) ([]byte, error) {
	integer := func(kind byte, n int64) []byte {
		return binary.BigEndian.AppendUint64([]byte{kind}, uint64(n)^1<<63)
	}
	if t, ok := by.(time.Time); ok {
		return binary.BigEndian.AppendUint32(integer(byTime, t.Unix()), uint32(t.Nanosecond())), nil
	}
	switch v := reflect.ValueOf(by); {
	case v.CanInt():
		return integer(byInteger, v.Int()), nil
	case v.CanUint() && v.Uint() <= math.MaxInt64:
		return integer(byInteger, int64(v.Uint())), nil
	case v.Kind() != reflect.String:
		return nil, fmt.Errorf("an index cannot be sorted by the %T %.60s; use a string, an int64 "+
			"or a time.Time", by, fmt.Sprint(by))
	case v.Len() > MaxIndexBy:
		return nil, fmt.Errorf("an index cannot be sorted by a string of %d bytes; at most 1 KiB "+
			"is allowed", v.Len())
	default:
		return append([]byte{byString}, escape.Replace(v.String())...), nil
	}
}

// A NUL ends the string in a shard.IndexKey. These keep the order without one.
var (
	escape   = strings.NewReplacer("\x00", "\x01\x01", "\x01", "\x01\x02")
	unescape = strings.NewReplacer("\x01\x01", "\x00", "\x01\x02", "\x01")
)

// DecodeBy undoes EncodeBy. It returns an int64, a time in UTC or a string, or nil for other bytes.
func DecodeBy(b []byte) any {
	integer := func() int64 { return int64(binary.BigEndian.Uint64(b[1:]) ^ 1<<63) }
	switch {
	case len(b) == 9 && b[0] == byInteger:
		return integer()
	case len(b) == 13 && b[0] == byTime:
		return time.Unix(integer(), int64(binary.BigEndian.Uint32(b[9:]))).UTC()
	case len(b) > 0 && b[0] == byString:
		return unescape.Replace(string(b[1:]))
	}
	return nil
}

// CheckIndexName says why an index cannot have a name.
func CheckIndexName(name string) error {
	if name == "" || len(name) > MaxIndexName || !utf8.ValidString(name) ||
		strings.ContainsRune(name, 0) {
		return fmt.Errorf("%.80q cannot name an index; want 1 to %d bytes of UTF-8 without NUL", name,
			MaxIndexName)
	}
	return nil
}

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
	if err := CheckIndexName(e.Index); err != nil {
		return nil, o.refuse("cannot set an index entry: %v", err)
	}
	if len(e.Value) > MaxIndexValue && e.By != nil {
		return nil, o.refuse("cannot set the entry in the index %q: its value has %d bytes, and at "+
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
