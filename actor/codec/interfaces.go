package codec

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/codec/msgpack"
)

// any encodes the value in an any.
func (e *encoder) any(v any) error {
	outer := e.loose
	e.loose = true
	err := e.value(v)
	e.loose = outer
	return err
}

func (e *encoder) anys(l []any) error {
	if l == nil {
		e.b = append(e.b, 0xc0)
		return nil
	}
	if err := e.enter(); err != nil {
		return err
	}
	e.b = msgpack.AppendHeader(e.b, msgpack.Array, len(l))
	for i, v := range l {
		if err := e.any(v); err != nil {
			return at(fmt.Sprintf("[%d]", i), err)
		}
	}
	e.depth--
	return nil
}

func (e *encoder) anyMap(m map[string]any) error {
	if m == nil {
		e.b = append(e.b, 0xc0)
		return nil
	}
	if err := e.enter(); err != nil {
		return err
	}
	keys, n := make([]string, 0, len(m)), len(m)
	for k, v := range m {
		keys = append(keys, k)
		if t, ok := v.(time.Time); ok && offsetOf(t) != 0 {
			n++
		}
	}
	slices.Sort(keys)
	e.b = msgpack.AppendHeader(e.b, msgpack.Map, n)
	for _, k := range keys {
		v, key := m[k], len(e.b)
		e.b = msgpack.AppendString(e.b, k)
		if t, ok := v.(time.Time); ok {
			e.offsetEntry(t, e.b[key:])
		}
		if err := e.any(v); err != nil {
			return at(k, err)
		}
	}
	e.depth--
	return nil
}

// encodeInterface encodes fields, elements and keys of interface types.
func encodeInterface(e *encoder, v reflect.Value) error {
	if v.IsNil() {
		e.b = append(e.b, 0xc0)
		return nil
	}
	if e.hops++; e.hops > maxHops {
		return errNesting
	}
	defer func() { e.hops-- }()
	if v.NumMethod() == 0 {
		return e.any(v.Interface())
	}
	if v.Type() == errorType { // it is decoded as an error with the same text
		e.b = msgpack.AppendString(e.b, v.Interface().(error).Error())
		return nil
	}
	if isOneof(v.Type()) {
		return fmt.Errorf("cannot encode a %v, because its message is embedded or in an any: "+
			"give the message a named field of its own type", v.Elem().Type())
	}
	return fmt.Errorf("cannot encode a %v in a variable of type %v: "+
		"the decoder would not know that it was a %v; give the variable a concrete type",
		v.Elem().Type(), v.Type(), v.Elem().Type())
}

func decodeInterface(d *decoder, v reflect.Value) error {
	if v.NumMethod() == 0 && !v.IsNil() { // as in encoding/json, decode into a pointer's target
		if p := v.Elem(); p.Kind() == reflect.Pointer && !p.IsNil() {
			if c, err := d.peek(); err != nil || c != 0xc0 {
				return codecOf(p.Type().Elem()).decode(d, p.Elem())
			}
		}
	}
	x, err := d.any()
	if err != nil {
		return err
	}
	if x == nil {
		v.SetZero()
		return nil
	}
	if s, ok := x.(string); ok && v.Type() == errorType {
		x = errors.New(s)
	}
	if !reflect.TypeOf(x).AssignableTo(v.Type()) {
		return fmt.Errorf("cannot decode into the interface type %v: "+
			"give the variable a concrete type", v.Type())
	}
	v.Set(reflect.ValueOf(x))
	return nil
}

// any decodes a value for an any.
func (d *decoder) any() (any, error) {
	c, err := d.peek()
	if err != nil {
		return nil, err
	}
	switch {
	case c == 0xc0:
		return nil, d.skip(nil)
	case c == 0xc2 || c == 0xc3:
		return c == 0xc3, d.skip(nil)
	case isNumber(c):
		n, err := d.number(nil)
		switch n.kind {
		case 'i':
			return n.i, err
		case 'u':
			return n.u, err
		}
		return n.f, err
	case isText(c):
		raw := d.b
		s, err := d.blob()
		if err == nil && c == 0xdb {
			if t, ok := markedTime(raw[:len(raw)-len(d.b)]); ok {
				return t, nil
			}
		}
		return string(s), err
	case isExt(c):
		return d.ext()
	case isList(c):
		return d.anys()
	case isMap(c):
		return d.anyMap()
	}
	return nil, wrongKind(c, anyType, nil)
}

var anyType = reflect.TypeFor[any]()

func (d *decoder) anys() (any, error) {
	n, err := d.enterItems()
	if err != nil {
		return nil, err
	}
	l := make([]any, n)
	for i := range l {
		if l[i], err = d.any(); err != nil {
			return nil, at(fmt.Sprintf("[%d]", i), err)
		}
	}
	d.depth--
	return l, nil
}

func (d *decoder) anyMap() (any, error) {
	n, err := d.enterItems()
	if err != nil {
		return nil, err
	}
	m := make(map[string]any, n)
	for range n {
		key, err := d.key()
		if err != nil {
			return nil, at("[key]", err)
		}
		if d.offsetEntry() {
			continue
		}
		k := string(key)
		if m[k], err = d.any(); err != nil {
			return nil, at(k, err)
		}
		d.offset = 0
	}
	d.depth--
	return m, nil
}

// ext decodes a time, a reference to an interned string, or an extension that the program has
// registered.
func (d *decoder) ext() (any, error) {
	raw, err := d.raw()
	if err != nil {
		return nil, err
	}
	if t, err := d.time(raw); err == nil {
		return t, nil
	}
	if i, ok := referredText(raw); ok {
		if i >= len(d.texts) {
			return nil, fmt.Errorf("invalid reference to interned string %d of %d", i, len(d.texts))
		}
		return d.texts[i], nil
	}
	var x any
	err = decodeByLibrary(bytes.Clone(raw), reflect.ValueOf(&x).Elem())
	return x, err
}
