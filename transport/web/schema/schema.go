package schema

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/big"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
)

// Set builds the schemas of Go types by the rules of encoding/json. Package huma only reads the
// tags of fields, such as doc and enum: its own schemas differ from encoding/json in many ways.
type Set struct {
	Registry huma.Registry // its Map has the schemas that others refer to
	path     string
	*naming  // behind a pointer, because a Set must stay comparable
}

type naming struct{ names map[component]string }

// component is a schema with a name.
type component struct {
	t       reflect.Type
	name    string // before it was made unique
	reading bool
}

// New returns an empty set. A reference is path followed by a schema's name. It ignores the
// classes.
func New(_ []actor.Class, path string) *Set {
	return &Set{Registry: huma.NewMapRegistry(path, huma.DefaultSchemaNamer), path: path,
		naming: &naming{names: map[component]string{}}}
}

// Of returns a schema that every result of type t fits. hint names a struct without a name.
func (s *Set) Of(t reflect.Type, hint string) *huma.Schema { return walk{Set: s}.of(t, hint) }

// OfArgument returns a schema of what an argument of type t may be. It refers to the same schemas
// as Of, except for types that are read in another form than they are written.
func (s *Set) OfArgument(t reflect.Type, hint string) *huma.Schema {
	if t.Kind() == reflect.Pointer && t.Elem().Kind() == reflect.Struct {
		t = t.Elem() // such a method seldom expects nil
	}
	return walk{Set: s, reading: true}.of(t, hint)
}

// OfMethod returns the schemas of a method's argument and result. Each is nil if it has none.
func (s *Set) OfMethod(c actor.Class, m *hosting.Method) (argument, result *huma.Schema) {
	if m.Arg != nil {
		argument = s.OfArgument(m.Arg, c.Name()+m.Name+"Argument")
	}
	if m.Result != nil {
		result = s.Of(m.Result, c.Name()+m.Name+"Result")
	}
	givenArgument, givenResult := m.Schemas()
	return cmp.Or(verbatim(givenArgument), argument), cmp.Or(verbatim(givenResult), result)
}

// verbatim returns a schema that is written as the JSON object b, or nil if b is nil.
func verbatim(b json.RawMessage) *huma.Schema {
	var s huma.Schema
	if json.Unmarshal(b, &s.Extensions) != nil {
		return nil
	}
	return &s
}

// walk is the way from an argument or a result to one of the types in it.
type walk struct {
	*Set
	reading bool
	outer   []reflect.Type // the pointers, lists and maps since the last component
}

func (w walk) of(t reflect.Type, hint string) *huma.Schema {
	if has[huma.SchemaProvider](t) {
		if s := w.provided(t); s != nil {
			return s
		}
	}
	switch form := formOf(t, w.reading); {
	case t == reflect.TypeFor[time.Time]():
		return &huma.Schema{Type: huma.TypeString, Format: "date-time"}
	case t == reflect.TypeFor[time.Duration]():
		return &huma.Schema{Type: huma.TypeInteger, Format: "int64", Description: "in nanoseconds"}
	case t == reflect.TypeFor[big.Int]():
		return &huma.Schema{Type: huma.TypeInteger}
	case form == asJSON:
		return &huma.Schema{}
	case form == asText:
		return &huma.Schema{Type: huma.TypeString}
	case form == asNull:
		return &huma.Schema{Type: "null"}
	case w.pointsAtItself(t):
		return &huma.Schema{Type: "null"}
	case t.Kind() == reflect.Struct, t.Name() != "" && slices.Contains(w.outer, t):
		return w.reference(t, hint)
	}
	return w.transformed(t, w.byKind(t, hint))
}

// pointsAtItself reports whether t is a type such as P in "type P *P".
func (w walk) pointsAtItself(t reflect.Type) bool {
	i := slices.Index(w.outer, t)
	return i >= 0 && !slices.ContainsFunc(w.outer[i:],
		func(t reflect.Type) bool { return t.Kind() != reflect.Pointer })
}

// provided returns the schema that a type gives for itself, or nil if its method panics.
func (w walk) provided(t reflect.Type) *huma.Schema {
	defer func() { _ = recover() }()
	s := *reflect.New(t).Interface().(huma.SchemaProvider).Schema(w.Registry)
	return &s
}

// transformed returns s as the type changes it, if it has a method for that.
func (w walk) transformed(t reflect.Type, s *huma.Schema) (changed *huma.Schema) {
	defer func() { _, changed = recover(), cmp.Or(changed, s) }()
	if own, ok := reflect.New(t).Interface().(huma.SchemaTransformer); ok {
		return own.TransformSchema(w.Registry, s)
	}
	return s
}

var notInComponent = regexp.MustCompile(`[^a-zA-Z0-9._-]`)

// reference returns a reference to the schema of t, and adds that to the registry if it is new.
func (w walk) reference(t reflect.Type, hint string) *huma.Schema {
	c := component{t, notInComponent.ReplaceAllString(huma.DefaultSchemaNamer(t, hint), "_"),
		w.reading && lopsided(t, map[reflect.Type]bool{})}
	if w.names[c] == "" {
		base, all := cmp.Or(c.name, "Struct"), w.Registry.Map()
		if c.reading {
			base += "Input"
		}
		name := base
		for n := 2; all[name] != nil; n++ { // another package has a type of this name
			name = fmt.Sprint(base, n)
		}
		w.names[c], all[name] = name, &huma.Schema{} // t may contain itself
		all[name] = w.transformed(t, walk{Set: w.Set, reading: c.reading}.byKind(t, hint))
	}
	return &huma.Schema{Ref: w.path + w.names[c]}
}

func (w walk) byKind(t reflect.Type, hint string) *huma.Schema {
	w.outer = append(slices.Clip(w.outer), t)
	switch t.Kind() {
	case reflect.Struct:
		return w.object(t)
	case reflect.Pointer:
		return orNull(w.of(t.Elem(), hint))
	case reflect.Map:
		s := &huma.Schema{Type: huma.TypeObject, Nullable: true,
			AdditionalProperties: w.of(t.Elem(), t.Name()+"Value")}
		if keyForm(t.Key(), w.reading) == byKind {
			s.Extensions = map[string]any{"propertyNames": &huma.Schema{Type: huma.TypeString,
				Pattern: quotedPattern(t.Key())}}
		}
		return s
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Uint8 && formOf(t.Elem(), false) == byKind {
			return &huma.Schema{Type: huma.TypeString, Nullable: true, ContentEncoding: "base64"}
		}
		return &huma.Schema{Type: huma.TypeArray, Nullable: true,
			Items: w.of(t.Elem(), t.Name()+"Item")}
	case reflect.Array:
		return &huma.Schema{Type: huma.TypeArray, Items: w.of(t.Elem(), t.Name()+"Item"),
			MinItems: new(t.Len()), MaxItems: new(t.Len())}
	}
	return scalar(t)
}

// orNull returns a schema that allows null, and what s allows.
func orNull(s *huma.Schema) *huma.Schema {
	switch {
	case s.Ref != "":
		return &huma.Schema{AnyOf: []*huma.Schema{s, {Type: "null"}}}
	case s.Type != "" && s.Type != "null":
		s.Nullable = true
	}
	return s
}

// object returns the schema of a struct. It allows other members, because methods ignore them.
func (w walk) object(t reflect.Type) *huma.Schema {
	s := &huma.Schema{Type: huma.TypeObject, Properties: map[string]*huma.Schema{},
		DependentRequired: map[string][]string{}}
	for _, f := range fieldsOf(t) {
		s.Properties[f.name] = w.withTags(w.member(f, t.Name()+f.Name+"Struct"), f)
		required, err := strconv.ParseBool(f.Tag.Get("required"))
		if err != nil {
			required = !f.omitted && !f.indirect
		}
		if required && f.Tag.Get("hidden") != "true" {
			s.Required = append(s.Required, f.name)
		}
		if others := f.Tag.Get("dependentRequired"); others != "" {
			s.DependentRequired[f.name] = strings.Split(others, ",")
		}
	}
	return s
}

func (w walk) member(f field, hint string) *huma.Schema {
	t := pointee(f.Type)
	s := w.of(t, hint)
	switch form := formOf(t, w.reading); {
	case f.quoted && form == byKind:
		s = &huma.Schema{Type: huma.TypeString, Pattern: quotedPattern(t)}
	case f.quoted && form == asText && w.reading: // encoding/json unquotes it twice
		s = &huma.Schema{Type: huma.TypeString, Pattern: quotedPattern(reflect.TypeFor[string]())}
	}
	if f.Type.Kind() == reflect.Pointer && !f.omitted {
		return orNull(s)
	}
	return s
}

// given is a registry that answers with a schema that is already made.
type given struct {
	huma.Registry
	schema *huma.Schema
}

func (g given) Schema(reflect.Type, bool, string) *huma.Schema { return g.schema }

// withTags adds what the tags of a field say. huma panics at a tag that it cannot read, which may
// be meant for another library. The schema then stays without the remaining tags.
func (w walk) withTags(s *huma.Schema, f field) (tagged *huma.Schema) {
	nullable := s.Nullable
	defer func() {
		_ = recover()
		s.Nullable = nullable || s.Nullable && s.Type != ""
		for _, part := range []*huma.Schema{s, s.Items} {
			if part != nil && part.Nullable && part.Enum != nil {
				part.Enum = append(slices.Clip(part.Enum), nil)
			}
		}
		tagged = s
	}()
	return huma.SchemaFromField(given{w.Registry, s}, f.StructField, "")
}
