package codec

import (
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor/codec/msgpack"
)

// in returns the field in v. ok is false if an embedded pointer on the way to it is nil.
func (f *field) in(v reflect.Value) (_ reflect.Value, ok bool) {
	if !f.through {
		if len(f.index) == 1 {
			return v.Field(f.index[0]), true
		}
		return v.FieldByIndex(f.index), true
	}
	x, err := v.FieldByIndexErr(f.index)
	return x, err == nil
}

// isEmpty reports whether a field with omitempty can be left out. It can if it would be decoded as
// an equal value.
func (f *field) isEmpty(v reflect.Value) bool {
	return v.IsZero() && v.Kind() != reflect.Array
}

func (s *shape) encode(e *encoder, v reflect.Value) error {
	if s.hollow && !v.IsZero() {
		return errHollow
	}
	if err := e.enter(); err != nil {
		return err
	}
	if s.array {
		if err := s.encodeListed(e, v); err != nil {
			return err
		}
		e.depth--
		return nil
	}
	e.b = msgpack.AppendHeader(e.b, msgpack.Map, s.count(v))
	for _, f := range s.fields {
		x, ok := f.in(v)
		if !ok || f.omit && f.isEmpty(x) {
			continue
		}
		e.b = msgpack.AppendString(e.b, f.name)
		if f.time {
			if t, ok := timeIn(x); ok {
				f.offsetEntry(e, t)
			}
		}
		if err := f.encode(e, x); err != nil {
			return at(f.name, err)
		}
	}
	e.depth--
	return nil
}

func (s *shape) encodeListed(e *encoder, v reflect.Value) error {
	e.b = msgpack.AppendHeader(e.b, msgpack.Array, len(s.listed))
	for _, f := range s.listed {
		x, ok := f.in(v)
		if !ok {
			e.b = append(e.b, 0xc0)
			continue
		}
		if err := f.encode(e, x); err != nil {
			return at(f.name, err)
		}
	}
	return nil
}

// offsetEntry writes an entry with the offset of t before the field: see encoder.offsetEntry. If
// the field is an any, the entry has no name.
func (f *field) offsetEntry(e *encoder, t time.Time) {
	name := msgpack.AppendString(nil, f.name)
	if f.open && offsetOf(t) != 0 {
		e.b = append(e.b[:len(e.b)-len(name)], 0xa0)
	}
	e.offsetEntry(t, name)
}

// count returns how many entries of the map the fields of v need.
func (s *shape) count(v reflect.Value) int {
	n := len(s.fields)
	if !s.omits {
		return n
	}
	for _, f := range s.fields {
		if !f.omit && !f.through && !f.time {
			continue
		}
		x, ok := f.in(v)
		if !ok || f.omit && f.isEmpty(x) {
			n--
		} else if f.time {
			if t, ok := timeIn(x); ok && offsetOf(t) != 0 {
				n++
			}
		}
	}
	return n
}

func (s *shape) decode(d *decoder, v reflect.Value) error {
	c, null, err := d.scalar(v)
	switch {
	case null || err != nil:
		return err
	case isList(c):
		return s.decodeList(d, v)
	case !isMap(c):
		return wrongKind(c, v.Type(), nil)
	}
	n, err := d.enterItems()
	if err != nil {
		return err
	}
	if s.omits {
		s.clear(v)
	}
	var exact uint64 // fields that came under their exact name
	entries, skipped := d.b, false
	for range n {
		name, err := d.key()
		if err != nil {
			return at("[key]", err)
		}
		if d.offsetEntry() {
			continue
		}
		f := s.names[string(name)]
		if f != nil {
			exact |= f.mask
		} else if f = s.folded[strings.ToLower(string(name))]; f != nil && exact&f.mask != 0 {
			f = nil
		}
		if f == nil {
			skipped = true
			err = d.skipField(v.Type())
		} else {
			err = f.decodeIn(d, v)
		}
		if err != nil {
			return at(string(name), err)
		}
		d.offset = 0 // the offset was for this value only
	}
	if skipped && d.watch {
		d.noteLost(s, v.Type(), entries, n)
	}
	d.depth--
	return nil
}

// skipField consumes a value for which the struct type t has no field.
func (d *decoder) skipField(t reflect.Type) error {
	value, err := d.raw()
	if err == nil && d.track {
		d.unread.add(t, value)
	}
	return err
}

// clear empties the fields that an encoder leaves out if they are empty.
func (s *shape) clear(v reflect.Value) {
	for _, p := range s.embedded {
		if x, err := v.FieldByIndexErr(p.index); err == nil {
			x.SetZero()
		}
	}
	for _, f := range s.fields {
		if x, ok := f.in(v); ok && f.omit && x.CanSet() {
			x.SetZero()
		}
	}
}

// decodeIn decodes a value into the field. It allocates embedded structs on the way to it.
func (f *field) decodeIn(d *decoder, v reflect.Value) error {
	for i, n := range f.index {
		if i > 0 && v.Kind() == reflect.Pointer {
			if v.IsNil() {
				v.Set(reflect.New(v.Type().Elem()))
			}
			v = v.Elem()
		}
		v = v.Field(n)
	}
	if f.intern {
		d.intern()
	}
	return f.decode(d, v)
}

// decodeList reads a struct that was encoded as a list of its fields.
func (s *shape) decodeList(d *decoder, v reflect.Value) error {
	n, err := d.enterItems()
	if err != nil {
		return err
	}
	v.SetZero()
	if n > 0 && n != len(s.listed) {
		return fmt.Errorf("a list of %d does not fit a struct of %d fields", n, len(s.listed))
	}
	for _, f := range s.listed[:n] {
		if err := f.decodeIn(d, v); err != nil {
			return at(f.name, err)
		}
	}
	d.depth--
	return nil
}

// If a field had the option intern in its msgpack tag, a stored value may have a repeated string
// only once. Later fields refer to it by number. Such references are read, but never written.

// intern remembers the next value for later references, if it is a string.
func (d *decoder) intern() {
	peek := decoder{b: d.b}
	if c, err := peek.peek(); err == nil && isText(c) {
		if s, err := peek.blob(); err == nil && len(s) >= 3 {
			d.texts = append(d.texts, string(s))
		}
	}
}

// referredText reads the index of an interned string from an extension.
func referredText(raw []byte) (n int, ok bool) {
	if raw[0] < 0xd4 || raw[0] > 0xd6 || raw[1] != 0x80 {
		return 0, false
	}
	for _, c := range raw[2:] {
		n = n<<8 | int(c)
	}
	return n, true
}
