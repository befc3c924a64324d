package codec

import (
	"reflect"
	"slices"
	"sync"
)

// encoding/json calls a method of *T only if it can take the value's address. Elements of a map
// have no address, so a map[string]big.Int would become {"a":{}}. The functions here copy such a
// map into one of pointers, whose JSON is right.

// withPointers returns v, or a copy whose maps have pointers as elements where that is needed.
func withPointers(v reflect.Value) reflect.Value {
	t, ok := pointerTypes.Load(v.Type())
	if !ok {
		t, _ = pointerTypes.LoadOrStore(v.Type(), pointerType(v.Type(), nil))
	}
	if t == v.Type() {
		return v
	}
	to := reflect.New(t.(reflect.Type)).Elem()
	copyInto(to, v)
	return to
}

var pointerTypes sync.Map // results of pointerType, from reflect.Type to reflect.Type

// pointerType returns the type of the copy, or t itself if no copy is needed. outer has the types
// around t. If t is one of them, it contains itself, and stays as it is there.
func pointerType(t reflect.Type, outer []reflect.Type) reflect.Type {
	if implements(t, toJSON) || implements(t, toText) || slices.Contains(outer, t) {
		return t
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		elem := pointerType(t.Elem(), append(outer, t))
		switch {
		case t.Kind() == reflect.Map && wantsAddress(t.Elem()):
			return reflect.MapOf(t.Key(), reflect.PointerTo(elem))
		case elem == t.Elem():
			return t
		case t.Kind() == reflect.Pointer:
			return reflect.PointerTo(elem)
		case t.Kind() == reflect.Slice:
			return reflect.SliceOf(elem)
		case t.Kind() == reflect.Array:
			return reflect.ArrayOf(t.Len(), elem)
		}
		return reflect.MapOf(t.Key(), elem)
	case reflect.Struct:
		return pointerStruct(t, append(outer, t))
	}
	return t
}

func pointerStruct(t reflect.Type, outer []reflect.Type) reflect.Type {
	var fields []reflect.StructField
	changed := false
	for i := range t.NumField() {
		f := t.Field(i)
		if f.Anonymous && (!f.IsExported() || reflect.PointerTo(f.Type).NumMethod() > 0) {
			return t // reflect cannot make such a struct
		}
		if !f.IsExported() {
			continue
		}
		as := pointerType(f.Type, outer)
		changed = changed || as != f.Type
		fields = append(fields, reflect.StructField{Name: f.Name, Type: as, Tag: f.Tag,
			Anonymous: f.Anonymous})
	}
	if !changed {
		return t
	}
	return reflect.StructOf(fields)
}

// wantsAddress reports whether encoding/json would miss a method in a value of type t that has no
// address.
func wantsAddress(t reflect.Type) bool {
	for _, i := range []reflect.Type{toJSON[0], toText[0]} {
		if t.Implements(i) {
			return false
		}
		if t.Kind() != reflect.Interface && reflect.PointerTo(t).Implements(i) {
			return true
		}
	}
	switch t.Kind() {
	case reflect.Array:
		return wantsAddress(t.Elem())
	case reflect.Struct:
		for i := range t.NumField() {
			if f := t.Field(i); (f.IsExported() || f.Anonymous) && wantsAddress(f.Type) {
				return true
			}
		}
	}
	return false
}

// copyInto sets to, whose type is the result of pointerType, to the value of from.
func copyInto(to, from reflect.Value) {
	switch {
	case to.Type() == from.Type():
		to.Set(from)
	case to.Kind() == reflect.Pointer && from.Kind() != reflect.Pointer: // an element of a map
		to.Set(reflect.New(to.Type().Elem()))
		copyInto(to.Elem(), from)
	case isNilValue(from):
	case to.Kind() == reflect.Pointer:
		to.Set(reflect.New(to.Type().Elem()))
		copyInto(to.Elem(), from.Elem())
	case to.Kind() == reflect.Map:
		to.Set(reflect.MakeMapWithSize(to.Type(), from.Len()))
		for it := from.MapRange(); it.Next(); {
			x := reflect.New(to.Type().Elem()).Elem()
			copyInto(x, it.Value())
			to.SetMapIndex(it.Key(), x)
		}
	case to.Kind() == reflect.Struct:
		for i := range to.NumField() {
			copyInto(to.Field(i), from.FieldByName(to.Type().Field(i).Name))
		}
	default:
		if to.Kind() == reflect.Slice {
			to.Set(reflect.MakeSlice(to.Type(), from.Len(), from.Len()))
		}
		for i := range from.Len() {
			copyInto(to.Index(i), from.Index(i))
		}
	}
}
