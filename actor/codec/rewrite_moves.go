package codec

import (
	"bytes"
	"reflect"
	"slices"
)

// A struct may leave one place of a value and enter another, as when an open invoice joins the paid
// ones. Its unread fields must follow it, and must not pass to the struct that takes its place.

// identity tells a value from others: by its ID field, or else by all that its type reads.
type identity struct {
	t    reflect.Type
	text string
	isID bool
}

func identityOf(t reflect.Type, b []byte) identity {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if id := idOf(b); id != "" {
		return identity{t, id, true}
	}
	return identity{t, string(b), false}
}

// remove notes that a stored value has left its place.
func (m *merger) remove(t reflect.Type, stored []byte, v view) {
	if !v.filled || v.seen == nil {
		return
	}

	id := identityOf(t, v.seen)
	if _, twice := m.removed[id]; twice || !id.isID {
		stored = nil
	}
	m.removed[id] = stored
}

// add returns next, a value that replaces none, with the unread fields of the moved structs in it.
func (m *merger) add(t reflect.Type, next []byte) (_ []byte, err error) {
	if m.moved == nil || !isMap(next[0]) && !isList(next[0]) {
		return next, nil
	}
	id := identityOf(t, next)
	if stored, ok := m.moved[id]; stored != nil {
		return m.merge(reflect.Zero(t), stored, next)
	} else if ok {
		return nil, errMoved
	}

	switch t = id.t; {
	case isCustom(t):
	case isList(next[0]) && (t.Kind() == reflect.Slice || t.Kind() == reflect.Array):
		items := itemsOf(next)
		for i := 0; i < len(items) && err == nil; i++ {
			items[i], err = m.add(t.Elem(), items[i])
		}
		return joinItems(items), err
	case isMap(next[0]) && (t.Kind() == reflect.Map || t.Kind() == reflect.Struct):
		entries := entriesOf(next)
		for i := 0; i < len(entries) && err == nil; i++ {
			if inner := typeOfEntry(t, entries[i]); inner != nil {
				entries[i].value, err = m.add(inner, entries[i].value)
			}
		}
		return joinEntries(entries), err
	}
	return next, nil
}

// typeOfEntry returns the type of a map's element or of a struct's field, or nil.
func typeOfEntry(t reflect.Type, e entry) reflect.Type {
	if t.Kind() == reflect.Map {
		return t.Elem()
	}
	if f := layoutOf(t).shape.names[e.name()]; f != nil {
		return t.FieldByIndex(f.index).Type
	}
	return nil
}

// isReplaced reports whether the struct next is another one than old, whose place it has. Only IDs
// tell that. Without them, a struct counts as edited, but fails if its text has changed and either
// version also appears elsewhere.
func (m *merger) isReplaced(t reflect.Type, old, next []byte) (bool, error) {
	id := idOf(next)
	if id != "" && id == idOf(old) || id == "" && !differsInText(old, next) {
		return false, nil
	}

	was := m.view(t, old)
	switch before := idOf(was.seen); {
	case before == id && id != "": // it was stored in another form
		return false, nil
	case before != "" && !isEmptyValue([]byte(before)):
		m.remove(t, old, was)
		return true, nil
	}

	m.remove(t, nil, was)
	if _, ok := m.moved[identityOf(t, next)]; ok && !bytes.Equal(was.seen, next) {
		return false, errMoved
	}
	return false, nil
}

func differsInText(old, next []byte) bool {
	return slices.ContainsFunc(entriesOf(next), func(e entry) bool {
		return isText(e.value[0]) && fieldIn(old, e.name()) != string(e.value)
	})
}
