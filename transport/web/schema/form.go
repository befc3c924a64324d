package schema

import (
	"encoding"
	"encoding/json"
	"reflect"
)

// form says who makes the JSON of a type.
type form int

const (
	byKind form = iota // encoding/json
	asText             // the type, as a string
	asJSON             // the type, as any JSON
	asNull             // nobody: only null fits
)

func has[I any](t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[I]())
}

// formOf returns how a type is written, or with reading how it is read.
func formOf(t reflect.Type, reading bool) form {
	switch {
	case reading && has[json.Unmarshaler](t), !reading && has[json.Marshaler](t):
		return asJSON
	case reading && has[encoding.TextUnmarshaler](t), !reading && has[encoding.TextMarshaler](t):
		return asText
	}
	switch t.Kind() {
	case reflect.Interface:
		if reading && t.NumMethod() > 0 {
			return asNull
		}
		return asJSON
	case reflect.Map:
		if keyForm(t.Key(), reading) == asNull {
			return asNull
		}
	case reflect.Chan, reflect.Func, reflect.Complex64, reflect.Complex128, reflect.UnsafePointer:
		return asNull
	}
	return byKind
}

// keyForm is formOf for the keys of a map. Integers are byKind.
func keyForm(t reflect.Type, reading bool) form {
	switch {
	case t.Kind() == reflect.String, reading && has[encoding.TextUnmarshaler](t),
		!reading && t.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		return asText
	case isSigned(t) || isUnsigned(t):
		return byKind
	}
	return asNull
}

// lopsided reports whether something in t is read in another form than it is written, such as a
// type with MarshalText alone.
func lopsided(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] {
		return false
	}
	seen[t] = true
	if written := formOf(t, false); written != byKind || formOf(t, true) != byKind {
		return written != formOf(t, true)
	}
	switch t.Kind() {
	case reflect.Map:
		return keyForm(t.Key(), false) != keyForm(t.Key(), true) || lopsided(t.Elem(), seen)
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return lopsided(t.Elem(), seen)
	case reflect.Struct:
		for _, f := range fieldsOf(t) {
			if f.quoted && formOf(pointee(f.Type), true) == asText || lopsided(f.Type, seen) {
				return true
			}
		}
	}
	return false
}

// pointee returns the type that t points to, or t if it is no pointer.
func pointee(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}
