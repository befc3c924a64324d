package codec

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"

	"google.golang.org/protobuf/proto"
)

var (
	errForm   = errors.New("the new value has a form with no place for them")
	errMoved  = errors.New("a struct that has them seems to have moved, and no ID field tells")
	errShared = errors.New("they refer to a part of the value that has been moved or removed")
)

// Rewrite returns encoded, the result of Marshal(v), with the fields of stored for which the
// partial struct types have no place. It fails if it cannot tell where such a field belongs, unless
// the field is empty.
//
// Without Rewrite, code that reads, changes and writes a value would erase what newer code has
// added. A field stays with its struct, and goes when its struct is removed.
func Rewrite(stored, encoded []byte, v any, partial []reflect.Type) (_ []byte, err error) {
	if v == nil || anyValue.Validate(stored) != nil {
		return encoded, nil
	}
	defer func() {
		if r := recover(); r != nil { // from a type's own methods
			err = fmt.Errorf("decoding a %T panicked: %v", v, r)
		}
	}()

	m := merger{partial: partial, removed: map[identity][]byte{}}
	out, err := m.merge(reflect.ValueOf(v), stored, encoded)
	if err == nil && len(m.removed) > 0 { // they may have entered the value elsewhere
		m = merger{partial: partial, removed: map[identity][]byte{}, moved: m.removed}
		out, err = m.merge(reflect.ValueOf(v), stored, encoded)
	}
	switch {
	case err != nil:
		return nil, err
	case m.kept && dangles(out, map[string]bool{}, 0):
		return nil, errShared
	}
	return out, nil
}

// merger copies unread fields from a stored value to the value that replaces it.
type merger struct {
	partial []reflect.Type
	kept    bool

	// removed has the structs with unread data that have left their places, as they were stored. It
	// has nil for one that cannot be recognised for certain. moved is that of an earlier pass.
	removed, moved map[identity][]byte
}

// view is a stored value as a type reads it.
type view struct {
	seen   []byte // encoded again; nil if the value does not fit the type
	unread bool   // it has fields to keep
	filled bool   // and not all are empty
}

func (m *merger) view(t reflect.Type, stored []byte) (v view) {
	p, found := reflect.New(t).Interface(), findings{track: true}
	if unmarshal(stored, p, &found) != nil {
		return v
	}

	v.seen, _ = Marshal(p)
	v.unread = slices.ContainsFunc(found.unread.structs, m.isPartial)
	v.filled = v.unread && found.unread.filled
	return v
}

func (m *merger) isPartial(t reflect.Type) bool { return slices.Contains(m.partial, t) }

// merge returns next with the unread fields of old. v gives the type. Its content matters only in
// an interface, whose pointer a decoder follows.
func (m *merger) merge(v reflect.Value, old, next []byte) ([]byte, error) {
	for v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface {
		switch {
		case !v.IsNil():
			v = v.Elem()
		case v.Kind() == reflect.Pointer:
			v = reflect.Zero(v.Type().Elem())
		default:
			return next, nil
		}
	}

	t := v.Type()
	switch {
	case m.isPartial(t) && isMessage(t) && isBytes(old[0]) && isMap(next[0]):
		if !m.view(t, old).unread {
			return next, nil
		}
		return mergeMessage(v, next)
	case !isMap(old[0]) && !isList(old[0]):
		return m.add(t, next)
	case isCustom(t) && !m.view(t, old).unread:
		return next, nil
	}

	isRemoved := next[0] == 0xc0
	switch kind := t.Kind(); {
	case isCustom(t) && (next[0] == 0xdf || next[0] == 0xdd): // see jsonMethods.encode
	case kind == reflect.Struct && isMap(old[0]) && isMap(next[0]):
		return m.mergeStruct(v, old, next)
	case kind == reflect.Struct && isList(old[0]) && isList(next[0]) && m.view(t, old).unread:
		return m.mergeListed(v, old, next)
	case kind == reflect.Map && isMap(old[0]) && (isMap(next[0]) || isRemoved):
		return m.mergeMap(t, old, next)
	case (kind == reflect.Slice || kind == reflect.Array) && isList(old[0]) &&
		(isList(next[0]) || isRemoved):
		return m.mergeList(t.Elem(), old, next)
	}

	was := m.view(t, old)
	if was.filled && !isRemoved {
		return nil, errForm
	}
	m.remove(t, old, was)
	return next, nil
}

// isCustom reports whether t may encode itself, so that its kind does not tell its form.
func isCustom(t reflect.Type) bool { return layoutOf(t).custom }

type layout struct {
	custom bool
	shape  *shape // of a struct
}

var layouts sync.Map // of reflect.Type to *layout

func layoutOf(t reflect.Type) *layout {
	if l, ok := layouts.Load(t); ok {
		return l.(*layout)
	}
	l := &layout{custom: hasOwn(t) || both(t, toJSON, fromJSON)}
	if t.Kind() == reflect.Struct {
		b := builder{codecs: map[reflect.Type]*codec{}, shapes: map[reflect.Type]*shape{}}
		l.shape = b.shape(t)
	}
	layouts.Store(t, l)
	return l
}

// orZero is f.in, with the zero value behind a nil pointer.
func (f *field) orZero(v reflect.Value) reflect.Value {
	if x, ok := f.in(v); ok {
		return x
	}
	return reflect.Zero(v.Type().FieldByIndex(f.index).Type)
}

var null = []byte{0xc0}

func (m *merger) mergeStruct(v reflect.Value, old, next []byte) ([]byte, error) {
	s := layoutOf(v.Type()).shape
	was, now := entriesOf(old), entriesOf(next)
	switch isOther, err := m.isReplaced(v.Type(), old, next); {
	case err != nil:
		return nil, err
	case isOther:
		return m.add(v.Type(), next)
	}

	find := func(all []entry, name string) int {
		return slices.IndexFunc(all, func(e entry) bool { return e.name() == name })
	}

	stored := make([]bool, len(now))
	var kept []entry
	for _, e := range was {
		name := e.name()
		f := s.names[name]
		if f == nil {
			f = s.folded[strings.ToLower(name)]
			// The exact name wins, but only while it is there.
			if f != nil && find(was, f.name) >= 0 && find(now, f.name) >= 0 {
				f = nil
			}
		}
		if f == nil {
			if m.isPartial(v.Type()) {
				kept = append(kept, e)
			}
			continue
		}

		var err error
		switch i := find(now, f.name); {
		case !slices.Contains(s.fields, f): // an embedded struct was stored in its other form
			if m.view(f.orZero(v).Type(), e.value).filled {
				err = errForm
			}
		case i >= 0:
			stored[i] = true
			now[i].value, err = m.merge(f.orZero(v), e.value, now[i].value)
		case f.orZero(v).Kind() == reflect.Struct && !f.through: // omitted, but not removed
			e.value, err = m.merge(f.orZero(v), e.value, []byte{0x80})
			if err == nil && len(entriesOf(e.value)) > 0 {
				kept = append(kept, e)
			}
		default:
			_, err = m.merge(f.orZero(v), e.value, null)
		}
		if err != nil {
			return nil, at(name, err)
		}
	}

	for i, e := range now {
		if f := s.names[e.name()]; f != nil && !stored[i] {
			var err error
			if now[i].value, err = m.add(f.orZero(v).Type(), e.value); err != nil {
				return nil, at(e.name(), err)
			}
		}
	}
	m.kept = m.kept || len(kept) > 0
	return joinEntries(append(now, kept...)), nil
}

// mergeListed merges a struct that is encoded as a list.
func (m *merger) mergeListed(v reflect.Value, old, next []byte) (_ []byte, err error) {
	was, now := itemsOf(old), itemsOf(next)
	for i, f := range layoutOf(v.Type()).shape.listed {
		if now[i], err = m.merge(f.orZero(v), was[i], now[i]); err != nil {
			return nil, at(f.name, err)
		}
	}
	return joinItems(now), nil
}

// mergeMessage keeps the wire form of a message, because only that form holds unknown fields. v has
// its own, unless it is in a list or map, where merge has only the encoded values.
func mergeMessage(v reflect.Value, next []byte) ([]byte, error) {
	if !v.CanInterface() || !v.CanAddr() && v.IsZero() {
		return nil, errForm
	}
	message := pointer(v).(proto.Message)
	if !hasUnknown(message) {
		return next, nil
	}
	wire, err := proto.MarshalOptions{Deterministic: true}.MarshalAppend([]byte{}, message)
	return appendBytes(nil, wire), err
}
