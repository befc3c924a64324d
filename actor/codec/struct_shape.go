package codec

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/actor/codec/fieldtag"
)

// shape says how a struct is encoded: as a map with the names of its fields as keys.
//
// The fields of an embedded struct are encoded like those of the outer one. The exceptions are an
// embedded struct with a name in its tag, and one with a field name that the outer struct has too.
// These are encoded as a field, named by the type. Both forms can be decoded, because earlier
// versions decided differently in some cases.
type shape struct {
	fields   []*field
	names    map[string]*field // by exact name, and by other names that are accepted
	folded   map[string]*field // by name in lower case
	embedded []*field          // pointers to structs whose fields are in fields
	array    bool              // encoded as a list of the fields in listed
	omits    bool              // some fields may be left out
	hollow   bool              // the struct has fields, but none is encoded

	listed      []*field
	listedNames map[string]bool
}

// field is a field of a struct, or of a struct embedded in it.
type field struct {
	*codec
	name    string
	index   []int
	mask    uint64 // the field's bit in shape.decode
	omit    bool   // leave the field out if it is empty
	through bool   // in an embedded pointer, which may be nil
	time    bool   // it may hold a time
	open    bool   // the field is an any
	intern  bool   // see referredText
}

// tag has the parsed tag of a field. The tag msgpack wins over the tag json.
type tag struct {
	name, alias                            string
	omit, inline, noinline, intern, asList bool
}

func parseTag(f reflect.StructField) tag {
	g := fieldtag.Read(f, "msgpack", "json")
	t := tag{name: g.Name, omit: g.Has("omitempty"), inline: g.Has("inline"),
		noinline: g.Has("noinline"), intern: g.Has("intern"),
		asList: g.Has("as_array") || g.Has("asArray")}
	for _, o := range g.Options {
		if alias, ok := strings.CutPrefix(o, "alias:"); ok {
			t.alias = alias
		}
	}
	return t
}

// shape returns the shape of a struct type. It returns nil for a type that is being analysed
// already, because it embeds itself.
func (b *builder) shape(t reflect.Type) *shape {
	if s, ok := b.shapes[t]; ok {
		return s
	}
	b.shapes[t] = nil
	s := &shape{names: map[string]*field{}, folded: map[string]*field{},
		listedNames: map[string]bool{}}
	taken := map[string]bool{} // names of t's own fields
	omitAll := false
	for i := range t.NumField() {
		f, g := t.Field(i), parseTag(t.Field(i))
		if f.Name == "_msgpack" {
			s.array, omitAll = g.asList, g.omit
		} else if g.name != "-" && f.IsExported() && (!f.Anonymous || g.name != "") {
			taken[cmp.Or(g.name, f.Name)] = true
		}
	}
	for i := range t.NumField() {
		f, g := t.Field(i), parseTag(t.Field(i))
		g.omit = g.omit || omitAll
		if g.name == "-" || !f.IsExported() && !f.Anonymous {
			continue
		}
		b.add(s, f, g, taken)
	}
	for i, f := range s.fields {
		if i < 64 {
			f.mask = 1 << i
		}
		s.names[f.name] = f
		s.omits = s.omits || f.omit || f.through || f.time
		// The first one wins, as in encoding/json.
		if low := strings.ToLower(f.name); s.folded[low] == nil {
			s.folded[low] = f
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.names)) {
		if low := strings.ToLower(name); s.folded[low] == nil {
			s.folded[low] = s.names[name]
		}
	}
	s.hollow = len(s.fields) == 0 && t.NumField() > 0 &&
		(t.PkgPath() != "sync" || t.Name() == "Map")
	b.shapes[t] = s
	return s
}

func (b *builder) add(s *shape, f reflect.StructField, g tag, taken map[string]bool) {
	own := &field{name: cmp.Or(g.name, f.Name), index: f.Index, omit: g.omit, intern: g.intern}
	inner, isPointer := f.Type, f.Type.Kind() == reflect.Pointer
	if isPointer {
		inner = inner.Elem()
	}
	if f.Anonymous && !f.IsExported() && (isPointer || inner.Kind() != reflect.Struct) {
		if isPointer && inner.Kind() == reflect.Struct { // reflection cannot set it
			own.codec, own.omit = &codec{encode: encodeLost,
				decode: func(d *decoder, _ reflect.Value) error {
					_, err := d.raw()
					return err
				}}, true
			s.fields = append(s.fields, own)
		}
		return
	}
	var within *shape
	if f.Anonymous && !g.noinline && inner.Kind() == reflect.Struct &&
		!(f.IsExported() && hasOwn(inner)) {
		within = b.shape(inner)
	}
	s.addListed(own, within, isPointer, g.inline)
	if within == nil || f.IsExported() && both(inner, toJSON, fromJSON) {
		own.codec = b.codec(f.Type)
		own.open = f.Type.Kind() == reflect.Interface
		own.time = own.open && f.Type.NumMethod() == 0 || inner == timeType
		s.fields = append(s.fields, own)
		if g.alias != "" {
			s.names[g.alias] = own
		}
		return
	}
	own.codec = &codec{encode: within.encode, decode: within.decode}
	if isPointer {
		own.codec = &codec{encode: own.encodePointer, decode: own.decodePointer}
	}
	inline := g.name == "" || g.inline
	for _, w := range within.fields {
		inline = inline && !taken[w.name]
	}
	if !inline {
		s.fields = append(s.fields, own)
	} else if isPointer {
		s.embedded = append(s.embedded, own)
	}
	for _, e := range within.embedded {
		if inline {
			x := *e
			x.index = append(append([]int{}, f.Index...), e.index...)
			s.embedded = append(s.embedded, &x)
		}
	}
	if inline {
		for _, w := range within.fields {
			taken[w.name] = true
			s.fields = append(s.fields, own.outer(w, isPointer))
		}
	}
	for name, w := range within.names {
		if !taken[name] && s.names[name] == nil {
			s.names[name] = own.outer(w, isPointer)
		}
	}
	if inline && s.names[own.name] == nil {
		s.names[own.name] = own
	}
}

// outer converts w, a field of the embedded struct f, to a field of the outer struct.
func (f *field) outer(w *field, isPointer bool) *field {
	x := *w
	x.index = append(append([]int{}, f.index...), w.index...)
	x.through = x.through || isPointer
	x.omit = x.omit && !x.through // otherwise a pointer to an empty struct would become nil
	x.mask = 0
	return &x
}

// addListed adds to the fields of a struct that is encoded as a list. Never change their order: it
// identifies the fields, as names do in a map.
func (s *shape) addListed(own *field, within *shape, isPointer, inline bool) {
	defer func() { s.listedNames[own.name] = true }()
	var inner []*field
	if within != nil {
		inner = within.listed
	}
	shadowed := func(w *field) bool { return s.listedNames[w.name] }
	if within == nil || !inline && slices.ContainsFunc(inner, shadowed) {
		s.listed = append(s.listed, own)
		return
	}
	for _, w := range inner {
		if !shadowed(w) {
			s.listed = append(s.listed, own.outer(w, isPointer))
			defer func() { s.listedNames[w.name] = true }()
		}
	}
}

// encodeLost refuses an embedded pointer to an unexported struct type, which could not be decoded.
func encodeLost(e *encoder, v reflect.Value) error {
	return fmt.Errorf("it is embedded as a pointer to the unexported type %v, which cannot be "+
		"decoded; embed the struct itself",
		v.Type().Elem())
}
