package value

import (
	"encoding/binary"
	"math"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor/codec/msgpack"
	"github.com/ringfence/ringfence/actor/workers/js/engine"
)

// Encode returns the msgpack of a tree.
func Encode(tree any) ([]byte, error) {
	if b, ok := tree.([]byte); ok {
		return b, nil
	}
	return Append(nil, tree)
}

// Append appends the msgpack of a tree to b. So a head before a large value costs no copy.
func Append(b []byte, tree any) ([]byte, error) {
	if encoded, ok := tree.([]byte); ok {
		return append(b, encoded...), nil
	}
	e := encoder{out: b}
	if kind, _, _ := split(tree); kind != kindBytes { // for which append need not clear the room
		e.out = slices.Grow(b, estimate(tree))
	}
	if err := e.value(tree, 0); err != nil {
		return nil, err
	}
	return e.out, nil
}

// estimate returns a little more than the encoded size of most trees. A buffer that grew while it
// was written would allocate five times that.
func estimate(tree any) int {
	const head, date = 5, 15 // at most
	switch v := tree.(type) {
	case nil, bool:
		return 1
	case float64:
		if float64(int16(v)) == v {
			return 3
		}
		return 9
	case string:
		return min(1+len(v)/8, head) + len(v)
	case []byte:
		return head + len(v)
	case engine.Date:
		return date
	}

	kind, fields, _ := split(tree)
	size := head
	if kind > kindObject {
		size = date // which also covers the head of an extension
	}
	for _, f := range fields {
		size += estimate(f)
	}
	return size
}

type encoder struct {
	out    []byte
	hidden int // how many extensions are open
}

func (e *encoder) value(tree any, depth int) error {
	switch v := tree.(type) {
	case nil:
		e.out = append(e.out, 0xc0)
	case bool:
		e.out = msgpack.AppendBool(e.out, v)
	case float64:
		if math.Abs(v) <= maxSafe && v == math.Trunc(v) && (v != 0 || !math.Signbit(v)) {
			e.out = msgpack.AppendInt(e.out, int64(v))
		} else if math.IsNaN(v) { // it has many forms, and equal values have equal bytes
			e.out = msgpack.AppendFloat64(e.out, math.NaN())
		} else {
			e.out = msgpack.AppendFloat64(e.out, v)
		}
	case string:
		if !utf8.ValidString(v) {
			return e.extension(kindText, []any{[]byte(v)}, depth)
		}
		e.out = msgpack.AppendString(e.out, v)
	default:
		return e.node(tree, depth)
	}
	return nil
}

func (e *encoder) node(tree any, depth int) error {
	kind, fields, ok := split(tree)
	if !ok {
		return errTree
	} else if depth > maxDepth {
		return errDeep
	}
	switch kind {
	case kindList, kindObject:
		if depth >= plainDepth && e.hidden == 0 {
			return e.extension(kindDeep, []any{tree}, depth)
		}
		return e.container(kind, fields, depth)
	case kindBytes:
		var b []byte
		b, ok = only[[]byte](fields)
		e.out = msgpack.AppendBytes(e.out, b)
	case kindDate:
		var ms float64
		ms, ok = only[float64](fields)
		e.out = msgpack.AppendTime(e.out, time.UnixMilli(int64(ms)))
	case kindInteger:
		digits, _ := only[string](fields)
		if n, err := strconv.ParseInt(digits, 10, 64); err == nil {
			e.out = msgpack.AppendInt(e.out, n)
		} else if n, err := strconv.ParseUint(digits, 10, 64); err == nil {
			e.out = msgpack.AppendUint(e.out, n)
		} else {
			return e.extension(kindBigInt, fields, depth)
		}
	default:
		return e.extension(kind, fields, depth)
	}
	if !ok {
		return errTree
	}
	return nil
}

func (e *encoder) container(kind int, fields []any, depth int) error {
	if kind == kindList {
		e.out = msgpack.AppendHeader(e.out, msgpack.Array, len(fields))
	} else if len(fields)%2 == 0 {
		e.out = msgpack.AppendHeader(e.out, msgpack.Map, len(fields)/2)
	} else {
		return errTree
	}
	for _, f := range fields {
		if err := e.value(f, depth+1); err != nil {
			return err
		}
	}
	return nil
}

// extension writes the kind and its fields as a list within the extension type.
func (e *encoder) extension(kind int, fields []any, depth int) error {
	if !fits(kind, len(fields)) {
		return errTree
	}
	start := len(e.out)
	e.out = append(e.out, 0xc9, 0, 0, 0, 0, extension)
	e.out = append(msgpack.AppendHeader(e.out, msgpack.Array, 1+len(fields)), byte(kind))
	e.hidden++
	for i, f := range fields {
		letter := field(kind, i, len(fields))
		if !is(letter, f) {
			return errTree
		} else if letter == 'b' {
			e.out = msgpack.AppendBytes(e.out, f.([]byte))
		} else if err := e.value(f, depth+1); err != nil {
			return err
		}
	}
	e.hidden--
	if payload := e.out[start+6:]; len(payload) < 1<<8 {
		e.out = append(append(e.out[:start], 0xc7, byte(len(payload)), extension), payload...)
	} else { // it keeps the long header, or each level would move all that it holds
		binary.BigEndian.PutUint32(e.out[start+1:], uint32(len(payload)))
	}
	return nil
}

// is reports whether v may be a field with this letter: see shapes.
func is(letter byte, v any) (ok bool) {
	switch letter {
	case 's':
		_, ok = v.(string)
	case 'b':
		_, ok = v.([]byte)
	case 'n':
		n, isNumber := v.(float64)
		ok = isNumber && n >= 0 && n <= math.MaxUint32 && n == math.Trunc(n)
	case 'v':
		ok = true
	}
	return ok
}
