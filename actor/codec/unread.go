package codec

import (
	"reflect"
	"slices"

	"github.com/ringfence/ringfence/actor/codec/msgpack"
)

// unread is what a decoder has skipped.
type unread struct {
	structs []reflect.Type // had no place for a field
	filled  bool           // one of those fields was not empty
}

func (u *unread) add(t reflect.Type, value []byte) {
	if !slices.Contains(u.structs, t) {
		u.structs = append(u.structs, t)
	}
	u.filled = u.filled || !isEmptyValue(value)
}

// UnmarshalPartial is Unmarshal, and also returns the struct types, at any depth, that had no place
// for a field. Pass them to Rewrite.
func UnmarshalPartial(b []byte, into any) (partial []reflect.Type, err error) {
	if readInto(b, into) {
		return nil, nil
	}
	found := findings{track: true}
	err = unmarshal(b, into, &found)
	return found.unread.structs, err
}

// entry is an encoded entry of a map.
type entry struct {
	key, value []byte
	head       []byte // all that comes before the value: the key, and the offset of a time
	count      int    // of the msgpack entries that it takes
}

// name returns the key as text.
func (e *entry) name() string {
	name, _ := (&decoder{b: e.key}).key()
	return string(name)
}

// entriesOf splits a well-formed value. It returns nil unless that is a map.
func entriesOf(b []byte) (all []entry) {
	if len(b) == 0 || !isMap(b[0]) {
		return nil
	}

	d := decoder{b: b}
	n, _ := d.items()
	for start, count := d.b, 1; n > 0; n-- {
		key, _ := d.raw()
		if d.offsetEntry() {
			count++
			continue
		}
		head := start[:len(start)-len(d.b)]
		value, _ := d.raw()
		all = append(all, entry{key, value, head, count})
		start, count = d.b, 1
	}
	return all
}

func joinEntries(all []entry) []byte {
	n := 0
	for _, e := range all {
		n += e.count
	}
	b := msgpack.AppendHeader(nil, msgpack.Map, n)
	for _, e := range all {
		b = append(append(b, e.head...), e.value...)
	}
	return b
}

// itemsOf splits a well-formed list.
func itemsOf(b []byte) [][]byte {
	d := decoder{b: b}
	n, _ := d.items()
	all := make([][]byte, n)
	for i := range all {
		all[i], _ = d.raw()
	}
	return all
}

func joinItems(all [][]byte) []byte {
	b := msgpack.AppendHeader(nil, msgpack.Array, len(all))
	for _, item := range all {
		b = append(b, item...)
	}
	return b
}

// JavaScript stores an object that occurs twice only once, and refers to it afterwards. See
// "JavaScript values" in actor/workers/js/README.md.
const (
	scriptExt       = 'J'
	firstOccurrence = 8
	laterOccurrence = 9
)

// dangles reports whether a well-formed value refers to something that does not come before it.
// seen collects the numbers of first occurrences.
func dangles(b []byte, seen map[string]bool, depth int) bool {
	for len(b) > 0 {
		h, err := msgpack.ReadHeader(b)
		if err != nil {
			return false
		}
		value := b[:h.End]
		b = b[h.End:]
		if h.Kind != msgpack.Ext {
			continue
		}
		if _, interned := referredText(value); interned { // an encoder interns nothing
			return true
		}
		if value[h.Start] != scriptExt || depth > 10*maxNesting {
			continue
		}

		payload := value[h.Start+1:]
		if len(payload) > 2 && isList(payload[0]) {
			number, _ := (&decoder{b: payload[2:]}).raw()
			if payload[1] == firstOccurrence {
				seen[string(number)] = true
			} else if payload[1] == laterOccurrence && !seen[string(number)] {
				return true
			}
		}
		if dangles(payload, seen, depth+1) {
			return true
		}
	}
	return false
}
