package codec

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"unicode/utf8"

	"github.com/ringfence/ringfence/actor/codec/fieldtag"
)

// encoding/json writes U+FFFD for bytes that are not UTF-8, so a caller would get other data than
// the object has. In an any, Unmarshal makes a string of bytes: such a string becomes base64, as
// the bytes would. Anywhere else the caller expects text, so it is an error.

// exactJSON returns marshal(v) if that has changed no bytes.
func exactJSON(v any, marshal func(any) ([]byte, error)) ([]byte, error) {
	b, err := marshal(v)
	if err != nil || !mayHaveChanged(b) {
		return b, err
	}
	var m mender
	copied := copyOf(reflect.ValueOf(v))
	bad := m.mend(copied, 0)
	if b, err = marshal(copied.Interface()); err != nil || !mayHaveChanged(b) {
		return b, err // the invalid text is in a field that JSON leaves out
	}
	if bad == nil && !utf8.Valid(b) {
		bad = notUTF8(string(b))
	}
	if bad != nil {
		return nil, bad
	}
	return b, nil
}

// mayHaveChanged relies on encoding/json, which escapes U+FFFD only where it has replaced a byte.
func mayHaveChanged(b []byte) bool { return bytes.Contains(b, []byte(`\ufffd`)) || !utf8.Valid(b) }

// BytesIfNotText returns v, the content of an any, as a []byte if it is a string that is not UTF-8.
func BytesIfNotText(v any) any {
	if s, ok := v.(string); ok && !utf8.ValidString(s) {
		return []byte(s)
	}
	return v
}

func notUTF8(s string) error {
	if utf8.ValidString(s) {
		return nil
	}
	return fmt.Errorf("%.40q is not UTF-8, so JSON cannot hold it; keep such data in a []byte", s)
}

func copyOf(v reflect.Value) reflect.Value {
	c := reflect.New(v.Type()).Elem()
	c.Set(v)
	return c
}

type mender struct{ tooDeep bool }

// mend applies BytesIfNotText to each any in the variable v, and returns an error for the first
// other text that is not UTF-8. It copies what v refers to, which may be the object's own state.
func (m *mender) mend(v reflect.Value, depth int) (bad error) {
	// A field that JSON leaves out may lead into a cycle.
	if m.tooDeep = m.tooDeep || depth > 10*maxNesting; m.tooDeep {
		return errNesting
	}
	// JSON has the fields of an embedded struct even if its type is not exported.
	v = reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem()
	if text, ok := writtenBy(v); ok {
		return notUTF8(text)
	}
	note := func(name string, err error) {
		if bad == nil && err != nil {
			bad = err
			if name != "" {
				bad = at(name, err)
			}
		}
	}
	switch kind := v.Kind(); {
	case kind == reflect.String:
		return notUTF8(v.String())
	case kind == reflect.Struct:
		for f, value := range v.Fields() {
			tag := fieldtag.Read(f, "json")
			if !f.Anonymous {
				tag.Name = cmp.Or(tag.Name, f.Name)
			}
			if (f.IsExported() || f.Anonymous) && !tag.Ignored {
				note(tag.Name, m.mend(value, depth+1))
			}
		}
	case v.IsZero():
	case kind == reflect.Pointer:
		v.Set(copyOf(v.Elem()).Addr())
		return m.mend(v.Elem(), depth+1)
	case kind == reflect.Interface:
		inner := copyOf(reflect.ValueOf(BytesIfNotText(v.Interface())))
		bad = m.mend(inner, depth+1)
		v.Set(inner)
	case kind == reflect.Map:
		copied := reflect.MakeMapWithSize(v.Type(), v.Len())
		for key, elem := range v.Seq2() {
			elem = copyOf(elem)
			note("", m.mend(copyOf(key), depth+1))
			note(fmt.Sprintf("%.100s", fmt.Sprint(key)), m.mend(elem, depth+1))
			copied.SetMapIndex(key, elem)
		}
		v.Set(copied)
	case (kind == reflect.Slice || kind == reflect.Array) && v.Type().Elem().Kind() != reflect.Uint8:
		if kind == reflect.Slice {
			v.Set(reflect.AppendSlice(reflect.MakeSlice(v.Type(), 0, v.Len()), v))
		}
		for i := range v.Len() {
			if err := m.mend(v.Index(i), depth+1); err != nil {
				note(fmt.Sprintf("[%d]", i), err)
			}
		}
	}
	return bad
}

// writtenBy returns what the variable v writes, if it has a method for that.
func writtenBy(v reflect.Value) (_ string, ok bool) {
	var b []byte // encoding/json has reported the errors
	switch own := v.Addr().Interface().(type) {
	case json.Marshaler:
		b, _ = own.MarshalJSON()
	case encoding.TextMarshaler:
		b, _ = own.MarshalText()
	default:
		return "", false
	}
	return string(b), true
}
