package codec

import (
	"bytes"
	"encoding/json"
	"errors"
	"reflect"
	"slices"

	"github.com/ringfence/ringfence/actor/codec/msgpack"
)

// natural decodes JSON for an any. ok is false if a number would not survive a round trip through
// json.Marshal.
func natural(text []byte) (v any, ok bool) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if d.Decode(&v) != nil || CheckText(text) != nil {
		return nil, false
	}
	v, err := numbers(v, func(n json.Number) (any, error) {
		x, err := number(n)
		if err != nil {
			return nil, err
		}
		if b, err := json.Marshal(x); err != nil || string(b) != n.String() {
			return nil, errors.New("another text")
		}
		return x, nil
	})
	return v, err == nil
}

// encodeRawJSON encodes a json.RawMessage: its bytes, or in an any the value that they encode.
func encodeRawJSON(e *encoder, v reflect.Value) error {
	if e.loose && v.Len() > 0 {
		if x, ok := natural(v.Bytes()); ok {
			return e.value(x)
		}
	}
	return encodeBytes(e, v)
}

func decodeRawJSON(d *decoder, v reflect.Value) error {
	c, err := d.peek()
	if err != nil || isText(c) || c == 0xc0 {
		return decodeBytes(d, v)
	}
	text, err := d.json()
	v.SetBytes(text)
	return err
}

// json reads the next value and returns it as JSON.
func (d *decoder) json() ([]byte, error) {
	x, err := d.any()
	if err != nil {
		return nil, err
	}
	return exactJSON(BytesIfNotText(x), json.Marshal)
}

// jsonMethods encodes types with MarshalJSON and UnmarshalJSON. It uses plain, the encoding by
// kind, unless that would leave something out. Stored values may be plain in any case.
type jsonMethods struct {
	plain codec
	shape *shape // nil unless the type is a struct
}

// hides reports whether v has data in fields that plain does not encode.
func hides(v reflect.Value) bool {
	for i := range v.NumField() {
		if f := v.Type().Field(i); (!f.IsExported() && !f.Anonymous || parseTag(f).name == "-") &&
			!v.Field(i).IsZero() {
			return true
		}
	}
	return false
}

// encode encodes a struct. It encodes the result of MarshalJSON like a value in an any, or as bytes
// if a number would change. A map or list gets a length of four bytes, even if fewer would do. That
// distinguishes it from a map of the struct's fields.
func (m *jsonMethods) encode(e *encoder, v reflect.Value) error {
	if !hides(v) {
		return m.plain.encode(e, v)
	}
	text, err := json.Marshal(pointer(v))
	if err != nil {
		return err
	}
	x, ok := natural(text)
	if !ok {
		e.b = appendBytes(e.b, text)
		return nil
	}
	start := len(e.b)
	if err := e.any(x); err != nil {
		return err
	}
	h, err := msgpack.ReadHeader(e.b[start:])
	if h.Kind == msgpack.Map || h.Kind == msgpack.Array {
		wide := msgpack.AppendWideHeader(make([]byte, 0, 5), h.Kind, h.Len())
		e.b = slices.Replace(e.b, start, start+h.End, wide...)
	}
	return err
}

func (m *jsonMethods) decode(d *decoder, v reflect.Value) error {
	c, err := d.peek()
	if err != nil || c == 0xc0 || m.isPlain(d, c, v) {
		if v.Kind() == reflect.Struct && hides(v) {
			v.SetZero()
		}
		return m.plain.decode(d, v)
	}
	var text []byte
	if isBytes(c) {
		text, err = d.blob()
		text = bytes.Clone(text)
	} else {
		text, err = d.json()
	}
	if err != nil {
		return err
	}
	v.SetZero()
	return v.Addr().Interface().(json.Unmarshaler).UnmarshalJSON(text)
}

// isPlain reports whether the next value was encoded by plain. Otherwise the methods encoded it, or
// a caller who knows only the type's JSON.
func (m *jsonMethods) isPlain(d *decoder, c byte, v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Bool:
		return c == 0xc2 || c == 0xc3
	case reflect.Struct:
	case reflect.Slice, reflect.Array, reflect.Map, reflect.String:
		return true
	default:
		return isNumber(c)
	}
	if !isMap(c) && !isList(c) || c == 0xdf || c == 0xdd {
		return false
	}
	peek := decoder{b: d.b}
	n, err := peek.items()
	if isList(c) {
		return n == len(m.shape.listed)
	}
	for ; n > 0 && err == nil; n-- {
		var name []byte
		if name, err = peek.key(); err == nil && len(name) > 0 &&
			m.shape.names[string(name)] == nil {
			return false
		}
		if err == nil {
			peek.b, err = anyValue.Skip(peek.b)
		}
	}
	return true
}
