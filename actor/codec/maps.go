package codec

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"

	"github.com/ringfence/ringfence/actor/codec/msgpack"
)

// mapCodec encodes and decodes maps.
type mapCodec struct {
	key, elem *codec
	text      bool // keys are strings
	binary    bool // keys have MarshalBinary
}

// mapEntry is an entry that is being encoded. key is encoded already.
type mapEntry struct {
	key   []byte
	text  string // the key, as it is in a map[string]any
	value reflect.Value
}

func (m *mapCodec) encode(e *encoder, v reflect.Value) error {
	if v.IsNil() {
		e.b = append(e.b, 0xc0)
		return nil
	}
	if err := e.enter(); err != nil {
		return err
	}
	entries, n := make([]mapEntry, 0, v.Len()), v.Len()
	for it := v.MapRange(); it.Next(); {
		x := mapEntry{value: it.Value()}
		if m.text {
			x.text = it.Key().String()
		} else if err := m.encodeKey(e, it.Key(), &x); err != nil {
			return err
		}
		if t, ok := timeIn(x.value); ok && offsetOf(t) != 0 {
			n++
		}
		entries = append(entries, x)
	}
	slices.SortFunc(entries, func(a, b mapEntry) int {
		return cmp.Or(cmp.Compare(a.text, b.text), slices.Compare(a.key, b.key))
	})
	e.b = msgpack.AppendHeader(e.b, msgpack.Map, n)
	for i, x := range entries {
		if e.loose && i > 0 && entries[i-1].text == x.text {
			return fmt.Errorf("two keys are both %q after conversion to text, which a map in an "+
				"any requires", x.text)
		}
		key := len(e.b)
		if m.text {
			e.b = msgpack.AppendString(e.b, x.text)
		} else {
			e.b = append(e.b, x.key...)
		}
		if t, ok := timeIn(x.value); ok {
			e.offsetEntry(t, e.b[key:])
		}
		if err := m.elem.encode(e, x.value); err != nil {
			return at(cmp.Or(x.text, "the value"), err)
		}
	}
	e.depth--
	return nil
}

// encodeKey encodes a key that is not a plain string.
func (m *mapCodec) encodeKey(e *encoder, k reflect.Value, x *mapEntry) error {
	start := len(e.b)
	if err := m.key.encode(e, k); err != nil {
		return at("[key]", err)
	}
	b := slices.Clone(e.b[start:])
	e.b = e.b[:start]
	if raw, ok := readBlob(b, msgpack.Bytes); ok && (!m.binary || e.loose) {
		b = msgpack.AppendString(nil, string(raw)) // nodes and clients refuse keys of type bytes
	}
	x.key = b
	if !e.loose {
		return nil
	}
	d := decoder{b: b}
	text, err := d.key()
	if err != nil {
		return fmt.Errorf("in an any, a map cannot have keys of type %v", k.Type())
	}
	x.text = string(text)
	return nil
}

func (m *mapCodec) decode(d *decoder, v reflect.Value) error {
	c, null, err := d.scalar(v)
	if null || err != nil {
		return err
	}
	if !isMap(c) {
		return wrongKind(c, v.Type(), nil)
	}
	n, err := d.enterItems()
	if err != nil {
		return err
	}
	t := v.Type()
	out, key, elem := reflect.MakeMapWithSize(t, n), reflect.New(t.Key()).Elem(),
		reflect.New(t.Elem()).Elem()
	for range n {
		key.SetZero()
		if err := m.decodeKey(d, key); err != nil {
			return at("[key]", err)
		}
		if d.offsetEntry() {
			continue
		}
		elem.SetZero()
		if err := m.elem.decode(d, elem); err != nil {
			return at(fmt.Sprint(key), err)
		}
		d.offset = 0
		out.SetMapIndex(key, elem)
	}
	d.depth--
	v.Set(out)
	return nil
}

// decodeKey decodes a key. The keys of a map that was in an any are text.
func (m *mapCodec) decodeKey(d *decoder, k reflect.Value) error {
	if m.text {
		s, err := d.key()
		k.SetString(string(s))
		return err
	}
	c, err := d.peek()
	if err != nil {
		return err
	}
	if !isText(c) || hasOwn(k.Type()) {
		return m.key.decode(d, k)
	}
	var b []byte
	switch k.Kind() {
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64, reflect.Uint,
		reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64,
		reflect.Float32, reflect.Float64, reflect.Bool:
		if b, err = d.blob(); err != nil {
			return err
		}
	default:
		return m.key.decode(d, k)
	}
	x, err := parseKey(string(b))
	if err != nil {
		return fmt.Errorf("%.100q does not fit a variable of type %v", b, k.Type())
	}
	return m.key.decode(&decoder{b: x}, k)
}

// parseKey is the reverse of decoder.key, for all keys but text.
func parseKey(s string) ([]byte, error) {
	if s == "true" || s == "false" {
		return msgpack.AppendBool(nil, s == "true"), nil
	}
	if i, err := strconv.ParseInt(s, 10, 64); err == nil {
		return msgpack.AppendInt(nil, i), nil
	}
	if u, err := strconv.ParseUint(s, 10, 64); err == nil {
		return msgpack.AppendUint(nil, u), nil
	}
	f, err := strconv.ParseFloat(s, 64)
	return msgpack.AppendFloat64(nil, f), err
}

// key reads a key of a map as text. The result is valid until the next value is read.
func (d *decoder) key() ([]byte, error) {
	c, err := d.peek()
	switch {
	case err != nil:
		return nil, err
	case isText(c):
		return d.blob()
	case isNumber(c):
		n, err := d.number(nil)
		return []byte(n.String()), err
	case c == 0xc2 || c == 0xc3:
		return strconv.AppendBool(nil, c == 0xc3), d.skip(nil)
	case isExt(c):
		x, err := d.any()
		if s, ok := x.(string); ok {
			return []byte(s), nil
		}
		return nil, wrongKind(c, reflect.TypeFor[string](), err)
	}
	return nil, wrongKind(c, reflect.TypeFor[string](), nil)
}
