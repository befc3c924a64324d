package redact

import (
	"reflect"
	"slices"
	"strings"
)

// ownerFields are the fields of records and log lines that name their owner, or one of its objects.
var ownerFields = []string{"worker", "class", "object", "consumer"}

// ownFields are those that the process fills with its own words and numbers, by which programs
// decide. Only long secrets are hidden there: the secret "error" would otherwise break the filters
// of tail, and "1234" some IDs.
var ownFields = []string{"kind", "outcome", "code", "state", "level", "node", "build", "trace"}

// nobody is an owner that is connected to no Worker.
const nobody = "/"

func isAmong(fields []string, name string) bool {
	return slices.ContainsFunc(fields, func(f string) bool { return strings.EqualFold(f, name) })
}

// readOwner returns the owner that a field names, or "".
func readOwner(field, value string) string {
	if !isAmong(ownerFields, field) {
		return ""
	}
	owner, _, _ := strings.Cut(value, "/")
	return owner
}

// Value is Text for all strings in v, however deep, apart from unexported fields. It copies the
// parts that it changes, and leaves v alone. A struct may name its own owner in a field Worker,
// Class, Object or Consumer. v must have no cycles.
func Value[T any](s *Secrets, owner string, v T) T {
	if t := s.load(); t != nil {
		if hidden := t.hideValue(owner, reflect.ValueOf(v)); hidden.IsValid() {
			return hidden.Interface().(T)
		}
	}
	return v
}

// hideValue returns the zero Value if v has no secret.
func (t *table) hideValue(owner string, v reflect.Value) (out reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		if text := t.hideText(owner, v.String()); text != v.String() {
			return reflect.ValueOf(text).Convert(v.Type())
		}
	case reflect.Interface:
		return t.hideValue(owner, v.Elem())
	case reflect.Pointer:
		if hidden := t.hideValue(owner, v.Elem()); hidden.IsValid() {
			out = reflect.New(v.Type().Elem())
			out.Elem().Set(hidden)
		}
	case reflect.Struct:
		return t.hideStruct(owner, v)
	case reflect.Slice:
		return t.hideSlice(owner, v)
	case reflect.Map:
		return t.hideMap(owner, v)
	}
	return out
}

func (t *table) hideStruct(owner string, v reflect.Value) (out reflect.Value) {
	for i := range v.NumField() {
		if f := v.Field(i); f.Kind() == reflect.String {
			if named := readOwner(v.Type().Field(i).Name, f.String()); named != "" {
				owner = named
				break
			}
		}
	}
	for i := range v.NumField() {
		f, of := v.Type().Field(i), owner
		if !f.IsExported() {
			continue
		}
		if isAmong(ownFields, f.Name) {
			of = nobody
		}
		if hidden := t.hideValue(of, v.Field(i)); hidden.IsValid() {
			if !out.IsValid() {
				out = reflect.New(v.Type()).Elem()
				out.Set(v)
			}
			out.Field(i).Set(hidden)
		}
	}
	return out
}

func (t *table) hideSlice(owner string, v reflect.Value) (out reflect.Value) {
	if v.Type().Elem().Kind() == reflect.Uint8 { // stored data
		return out
	}
	for i := range v.Len() {
		if hidden := t.hideValue(owner, v.Index(i)); hidden.IsValid() {
			if !out.IsValid() {
				out = reflect.MakeSlice(v.Type(), v.Len(), v.Len())
				reflect.Copy(out, v)
			}
			out.Index(i).Set(hidden)
		}
	}
	return out
}

func (t *table) hideMap(owner string, v reflect.Value) reflect.Value {
	if v.Len() == 0 {
		return reflect.Value{}
	}
	out, changed := reflect.MakeMap(v.Type()), false
	hide := func(part reflect.Value) reflect.Value {
		if hidden := t.hideValue(owner, part); hidden.IsValid() {
			part, changed = hidden, true
		}
		return part
	}
	for key, value := range v.Seq2() {
		out.SetMapIndex(hide(key), hide(value))
	}
	if !changed {
		return reflect.Value{}
	}
	return out
}
