package schema

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"unicode"

	"github.com/ringfence/ringfence/actor/codec/fieldtag"
)

// field is a member of the JSON object that encoding/json makes of a struct.
type field struct {
	reflect.StructField
	name     string
	depth    int  // of embedding
	tagged   bool // the tag gives the name
	omitted  bool // omitempty or omitzero
	quoted   bool // the option string
	indirect bool // it is absent if an embedded pointer is nil
}

// fieldsOf returns the members of a struct by the rules of encoding/json. Of several with one name
// the least deep wins, and then the one with a tag. If that leaves several, none is written.
func fieldsOf(t reflect.Type) []field {
	all := candidates(t, field{}, nil)
	rank := func(f field) int {
		if f.tagged {
			return 2 * f.depth
		}
		return 2*f.depth + 1
	}
	var out []field
	for i, f := range all {
		wins := true
		for j, other := range all {
			wins = wins && (i == j || other.name != f.name || rank(f) < rank(other))
		}
		if wins {
			out = append(out, f)
		}
	}
	return out
}

// candidates returns the fields of t and of the structs that it embeds. outer has the structs that
// embed t, and at says how.
func candidates(t reflect.Type, at field, outer []reflect.Type) (all []field) {
	if slices.Contains(outer, t) {
		return nil
	}
	for f := range t.Fields() {
		inner := f.Type
		if inner.Kind() == reflect.Pointer && inner.Name() == "" {
			inner = inner.Elem()
		}
		embedded := f.Anonymous && inner.Kind() == reflect.Struct
		tag := fieldtag.Read(f, "json")
		if !f.IsExported() && !embedded || tag.Ignored {
			continue
		}
		name := tag.Name
		if strings.ContainsFunc(name, notInName) {
			name = ""
		}
		if embedded && name == "" {
			below := field{depth: at.depth + 1, indirect: at.indirect || inner != f.Type}
			all = append(all, candidates(inner, below, append(outer, t))...)
			continue
		}
		all = append(all, field{StructField: f, name: cmp.Or(name, f.Name), depth: at.depth,
			tagged: name != "", indirect: at.indirect,
			omitted: tag.Has("omitempty") || tag.Has("omitzero"),
			quoted:  tag.Has("string") && quotedPattern(inner) != ""})
	}
	return all
}

func notInName(r rune) bool {
	return !unicode.IsLetter(r) && !unicode.IsDigit(r) &&
		!strings.ContainsRune("!#$%&()*+-./:;<=>?@[]^_{|}~ ", r)
}
