package value

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/ringfence/ringfence/actor/codec/msgpack"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// Decode returns the tree of one msgpack value, which Encode or actor.Marshal has written. Empty
// input is null, as for actor.Raw. The tree's bytes and strings are parts of b, which must never
// change.
func Decode(b []byte) (tree any, err error) {
	tree, err = decodeTree(b)
	return mark(tree), err
}

func decodeTree(b []byte) (tree any, err error) {
	if len(b) == 0 {
		return nil, nil
	}
	d := decoder{in: b, room: len(b)}
	if tree, err = d.value(0); err == nil && len(d.in) > 0 {
		err = msgpack.ErrTrailing
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the value in JavaScript: %w", err)
	}
	return tree, nil
}

type decoder struct {
	in []byte
	// room is how many more items lists and maps may declare. Each item takes a byte. Without it,
	// each of many nested lists could declare the same bytes, and get memory for them.
	room int
	// names has recent names of properties, by a hash. Each would otherwise cost an allocation.
	names [64]any
}

var errExtension = errors.New("it is damaged, or a later version has written it")

func (d *decoder) header() (h msgpack.Header, whole []byte, err error) {
	if h, err = msgpack.ReadHeader(d.in); err != nil {
		return h, nil, err
	}
	if d.room -= h.Items; d.room < 0 {
		return h, nil, msgpack.ErrTruncated
	}
	whole, d.in = d.in[:h.End], d.in[h.End:]
	return h, whole, nil
}

func (d *decoder) value(depth int) (any, error) {
	h, whole, err := d.header()
	if err != nil {
		return nil, err
	} else if depth > maxDepth+2 { // Encode adds kindDeep and kindText
		return nil, errDeep
	}
	switch h.Kind {
	case msgpack.Nil:
		return nil, nil
	case msgpack.Bool:
		return whole[0] == 0xc3, nil
	case msgpack.Uint:
		n := msgpack.ReadUint(whole)
		if n > maxSafe {
			return append(node(kindBigInt, 1), strconv.FormatUint(n, 10)), nil
		}
		return float64(n), nil
	case msgpack.Int:
		n := msgpack.ReadInt(whole)
		if n > maxSafe || n < -maxSafe {
			return append(node(kindBigInt, 1), strconv.FormatInt(n, 10)), nil
		}
		return float64(n), nil
	case msgpack.Float:
		return msgpack.ReadFloat(whole), nil
	case msgpack.String:
		s := engine.SharedText(whole[h.Start:])
		if h.Start == 5 && len(s) < 1<<8 { // so package actor marks a time that is not in UTC
			if t, ok := parseTime(s); ok {
				return date(t), nil
			}
		}
		return s, nil
	case msgpack.Bytes:
		return append(node(kindBytes, 1), whole[h.Start:]), nil
	case msgpack.Array:
		tree, err := d.items(node(kindList, h.Items), h.Items, depth)
		if err != nil {
			return nil, err
		}
		return join(tree), nil
	case msgpack.Map:
		return d.object(h.Items, depth)
	}
	if t, ok := msgpack.ReadTime(whole); ok {
		return date(t), nil
	} else if whole[h.Start] != extension {
		return nil, fmt.Errorf("it has the msgpack extension %d", int8(whole[h.Start]))
	}
	rest := d.in
	d.in = whole[h.Start+1:]
	tree, err := d.extension(depth)
	if err == nil && len(d.in) > 0 {
		err = errExtension
	}
	d.in = rest
	return tree, err
}

func (d *decoder) items(tree []any, n, depth int) ([]any, error) {
	for range n {
		v, err := d.value(depth + 1)
		if err != nil {
			return nil, err
		}
		tree = append(tree, v)
	}
	return tree, nil
}

// object reads a map. Integers become names, as in JSON. With any other key it is a Map.
//
// Before a time that is not in UTC, package actor writes an entry with the same key and the offset.
// That is left out: a Date has no zone.
func (d *decoder) object(n, depth int) (any, error) {
	tree, named := node(kindObject, n), true
	for range n / 2 {
		key, err := d.key(depth + 1)
		if err != nil {
			return nil, err
		}
		if len(d.in) >= 15 && string(d.in[:7]) == "\xc7\x0c\xff\xff\xff\xff\xff" {
			d.in = d.in[15:]
			continue
		}
		v, err := d.value(depth + 1)
		if err != nil {
			return nil, err
		}
		_, isText := key.(string)
		tree, named = append(tree, key, v), named && isText
	}
	if named {
		return join(tree), nil
	}
	for i := 1; i < len(tree); i += 2 {
		if _, ok := nameOf(tree[i]); !ok {
			tree[0] = kinds[kindMap]
			return markFields(tree), nil
		}
	}
	for i := 1; i < len(tree); i += 2 {
		tree[i], _ = nameOf(tree[i])
	}
	return join(tree), nil
}

// key is value for a key of a map.
func (d *decoder) key(depth int) (key any, err error) {
	if len(d.in) == 0 || d.in[0]&0xe0 != 0xa0 { // only strings below 32 bytes begin so
		return d.value(depth)
	}
	whole := d.in[:min(1+int(d.in[0]&0x1f), len(d.in))]
	hash := 0
	for _, c := range whole {
		hash = 31*hash + int(c)
	}

	known := &d.names[uint(hash)%uint(len(d.names))]
	if name, ok := (*known).(string); ok && d.in[0] == 0xa0|byte(len(name)) &&
		name == string(whole[1:]) {
		d.in = d.in[len(whole):]
		return *known, nil
	}
	*known, err = d.value(depth)
	return *known, err
}

// nameOf returns the name of a property for a key that is a string or an integer.
func nameOf(key any) (string, bool) {
	switch k := key.(type) {
	case string:
		return k, true
	case float64:
		return strconv.FormatInt(int64(k), 10), k == math.Trunc(k) && math.Abs(k) <= maxSafe
	case []any:
		if kind, fields, _ := split(k); kind == kindBigInt || kind == kindInteger {
			return only[string](fields)
		}
	}
	return "", false
}

func (d *decoder) extension(depth int) (any, error) {
	h, _, err := d.header()
	if err != nil || h.Kind != msgpack.Array || h.Items == 0 {
		return nil, errExtension
	}
	kind, n := int(d.in[0]), h.Items-1
	d.in = d.in[1:]
	if !fits(kind, n) {
		return nil, errExtension
	}
	tree, err := d.items(node(kind, n), n, depth)
	if err != nil {
		return nil, err
	}
	fields := tree[1:]
	for i, f := range fields {
		letter := field(kind, i, n)
		if inner, ok := f.([]any); ok && letter == 'b' && inner[0] == kinds[kindBytes] {
			fields[i] = inner[1]
		}
		if !is(letter, fields[i]) {
			return nil, errExtension
		}
	}
	switch kind {
	case kindUndefined:
		return engine.Undefined{}, nil
	case kindText:
		return engine.SharedText(fields[0].([]byte)), nil
	case kindDeep:
		return fields[0], nil
	}
	return markFields(tree), nil
}

func date(t time.Time) any {
	if s := t.Unix(); s > maxDate/1000 || s < -maxDate/1000 || t.UnixMilli() > maxDate {
		return node(kindInvalidDate, 0)
	}
	return engine.Date(t.UnixMilli())
}

func parseTime(s string) (time.Time, bool) {
	t, err := time.Parse(time.RFC3339Nano, s)
	if err != nil { // old zones have seconds
		t, err = time.Parse("2006-01-02T15:04:05.999999999Z07:00:00", s)
	}
	return t, err == nil
}
