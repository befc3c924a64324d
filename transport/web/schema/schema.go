package schema

import (
	"encoding/json"
	"fmt"
	"math/big"
	"net"
	"net/url"
	"reflect"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/ringfence/ringfence/actor"
)

// Set builds the schemas of Go types as encoding/json writes them. Package huma does most of the
// work; Set corrects the cases in which huma differs from encoding/json.
type Set struct {
	Registry huma.Registry // the schemas that others refer to
	path     string
}

// New returns the set for the methods of classes. A reference is path followed by a schema's name.
func New(classes []actor.Class, path string) *Set {
	names := map[string]reflect.Type{}
	s := &Set{path: path, Registry: huma.NewMapRegistry(path,
		func(t reflect.Type, hint string) string {
			for t.Kind() == reflect.Pointer {
				t = t.Elem()
			}
			name := huma.DefaultSchemaNamer(t, hint)
			unique := name
			// Add a number if a type from another package has the same name.
			for n := 2; t.Name() != "" && names[unique] != nil && names[unique] != t; n++ {
				unique = fmt.Sprint(name, n)
			}
			names[unique] = t
			return unique
		})}
	seen := map[reflect.Type]bool{}
	for _, c := range classes {
		for _, name := range c.Methods() {
			m, _ := c.Method(name)
			s.replace(m.Arg, seen)
			s.replace(m.Result, seen)
		}
	}
	return s
}

// Of returns the schema of t, usually a reference. If huma rejects t, the schema allows any value.
func (s *Set) Of(t reflect.Type, hint string) (schema *huma.Schema) {
	defer func() {
		if recover() != nil || schema == nil {
			schema = &huma.Schema{}
		}
	}()
	return s.Registry.Schema(t, true, hint)
}

// integer is the schema of a big.Int, which writes itself as a number of any length.
type integer struct{}

func (integer) Schema(huma.Registry) *huma.Schema { return &huma.Schema{Type: huma.TypeInteger} }

var (
	marshaler = reflect.TypeFor[json.Marshaler]()
	known     = map[reflect.Type]bool{
		reflect.TypeFor[time.Time]():       true,
		reflect.TypeFor[json.RawMessage](): true,
	}
	instead = map[reflect.Type]reflect.Type{
		reflect.TypeFor[big.Int](): reflect.TypeFor[integer](),
		reflect.TypeFor[net.IP]():  reflect.TypeFor[string](), // huma would allow only IPv4
		reflect.TypeFor[url.URL](): reflect.TypeFor[any](),
	}
)

// replace registers aliases for the types within t that have their own JSON encoding.
func (s *Set) replace(t reflect.Type, seen map[reflect.Type]bool) {
	if t == nil || seen[t] || known[t] {
		return
	}
	seen[t] = true
	if other := instead[t]; other != nil {
		s.Registry.RegisterTypeAlias(t, other)
		return
	}
	if t.Kind() != reflect.Pointer && t.Kind() != reflect.Interface &&
		reflect.PointerTo(t).Implements(marshaler) {
		s.Registry.RegisterTypeAlias(t, reflect.TypeFor[any]())
		return
	}
	if t.Name() != "" && containsItself(t) { // huma would overflow the stack
		flat := reflect.TypeFor[[]any]()
		if t.Kind() == reflect.Map {
			flat = reflect.TypeFor[map[string]any]()
		}
		s.Registry.RegisterTypeAlias(t, flat)
		return
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		s.replace(t.Elem(), seen)
	case reflect.Struct:
		for i := range t.NumField() {
			s.replace(t.Field(i).Type, seen)
		}
	}
}

// containsItself reports whether the elements of t lead back to t without a struct in between.
func containsItself(t reflect.Type) bool {
	seen := map[reflect.Type]bool{}
	e := t
	for ; !seen[e]; e = e.Elem() {
		switch e.Kind() {
		case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
			seen[e] = true
		default:
			return false
		}
	}
	return e == t
}

// Finish corrects huma's defaults in all schemas. Call it after the last Of.
func (s *Set) Finish() {
	for name, schema := range s.Registry.Map() {
		if schema.AdditionalProperties == false {
			schema.AdditionalProperties = nil // methods ignore unknown fields
		}
		t := s.Registry.TypeFromRef(s.path + name)
		for i := range t.NumField() {
			tag, opts, _ := strings.Cut(t.Field(i).Tag.Get("json"), ",")
			if tag == "" {
				tag = t.Field(i).Name
			}
			if p := schema.Properties[tag]; p != nil && strings.Contains(","+opts+",", ",string,") {
				schema.Properties[tag] = &huma.Schema{Type: huma.TypeString,
					Description: p.Description}
			}
		}
		for _, p := range schema.Properties {
			nilIsNull(p)
		}
	}
}

// nilIsNull allows the null that a nil map or []byte becomes.
func nilIsNull(s *huma.Schema) {
	if s.Items != nil {
		nilIsNull(s.Items)
	}
	if values, ok := s.AdditionalProperties.(*huma.Schema); ok {
		s.Nullable = true
		nilIsNull(values)
	}
	if s.ContentEncoding != "" {
		s.Nullable = true
	}
}
