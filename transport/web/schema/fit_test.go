package schema

import (
	"context"
	"encoding/json"
	"flag"
	"maps"
	"math/rand/v2"
	"reflect"
	"regexp"
	"slices"
	"testing"

	"github.com/danielgtaylor/huma/v2"
	"github.com/google/jsonschema-go/jsonschema"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var onlySeed = flag.Uint64("schema.seed", 0, "repeat this seed")

func eachSeed(t *testing.T, leaves []reflect.Type, f func(dice, reflect.Type)) {
	first, last := uint64(1), uint64(slowtest.Pick(600, 5000))
	if *onlySeed != 0 {
		first, last = *onlySeed, *onlySeed
	}
	for seed := first; seed <= last; seed++ {
		d := dice{rand.New(rand.NewPCG(seed, 0)), leaves}
		typ := d.typ(d.IntN(5))
		f(d, typ)
		if t.Failed() {
			t.Fatalf("the type is %v; repeat with -schema.seed=%d", typ, seed)
		}
	}
}

// mirror answers with its value, so that the tests use the codec of real calls.
type mirror struct{ value any }

func (m *mirror) Show(context.Context) (any, error) { return m.value, nil }
func (m *mirror) Take(context.Context, any) error   { return nil }

var mirrors = actor.Define("Mirror",
	func(context.Context, *actor.State) (*mirror, error) { return new(mirror), nil })

func answerOf(t *testing.T, value any) []byte {
	t.Helper()
	in, err := hosting.ClassOf(mirrors).New(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	in.Value().(*mirror).value = value
	show, _ := hosting.ClassOf(mirrors).Method("Show")
	text, _, err := show.Call(t.Context(), in, hosting.Arg{}, codec.EncodingJSON)
	if err != nil {
		t.Errorf("%#v: %v", value, err)
	}
	return text
}

// published returns a schema as another program reads it.
func published(t *testing.T, set *Set, of *huma.Schema) (*jsonschema.Resolved, []byte) {
	t.Helper()
	text, err := json.Marshal(map[string]any{"allOf": []any{of}, "$defs": set.Registry.Map()})
	var s jsonschema.Schema
	if err == nil {
		err = json.Unmarshal(text, &s)
	}
	if err != nil {
		t.Fatal(err)
	}
	resolved, err := s.Resolve(nil)
	if err != nil {
		t.Fatalf("%v in %s", err, text)
	}
	return resolved, text
}

func validate(s *jsonschema.Resolved, text []byte) error {
	var v any
	if err := json.Unmarshal(text, &v); err != nil {
		return err
	}
	return s.Validate(v)
}

func TestEveryAnswerFitsItsSchema(t *testing.T) {
	eachSeed(t, slices.Concat(leaves, picky), func(d dice, typ reflect.Type) {
		set := New(nil, "#/$defs/")
		set.OfArgument(typ, "Argument")
		s, text := published(t, set, set.Of(typ, "Result"))
		for _, depth := range []int{0, 2, 8, 8, 8} {
			v := reflect.New(typ).Elem()
			d.fill(v, depth)
			answer := answerOf(t, v.Interface())
			if err := validate(s, answer); err != nil {
				t.Errorf("%s does not fit %s: %v", answer, text, err)
			}
		}
	})
}

func TestWhatTheSchemaAllowsIsAccepted(t *testing.T) {
	eachSeed(t, leaves, func(d dice, typ reflect.Type) {
		set := New(nil, "#/$defs/")
		set.Of(typ, "Result")
		s, text := published(t, set, set.OfArgument(typ, "Argument"))
		take, _ := hosting.ClassOf(mirrors).Method("Take")
		method := *take
		method.Arg = typ
		for range 5 {
			arg, err := json.Marshal(d.allowed(s.Schema().AllOf[0], s.Schema().Defs, 6))
			if err == nil {
				err = validate(s, arg)
			}
			if err != nil {
				t.Errorf("the test has made %s for %s: %v", arg, text, err)
			} else if _, bad := method.Decode(codec.EncodingJSON, arg, nil); bad != nil {
				t.Errorf("%s fits %s: %v", arg, text, bad)
			}
		}
	})
}

// allowed returns a value that s allows. It knows only the schema, and prefers its bounds.
func (d dice) allowed(s *jsonschema.Schema, defs map[string]*jsonschema.Schema, depth int) any {
	types := append([]string{s.Type}, s.Types...)
	switch {
	case s.Ref != "":
		return d.allowed(defs[s.Ref[len("#/$defs/"):]], defs, depth)
	case s.Enum != nil:
		return pick(d, s.Enum...)
	case (s.AnyOf != nil || slices.Contains(types, "null")) && (depth <= 0 || d.IntN(4) == 0):
		return nil
	case s.AnyOf != nil:
		return d.allowed(s.AnyOf[0], defs, depth)
	}
	switch types[min(1, len(s.Types))] {
	case "null":
		return nil
	case "boolean":
		return d.IntN(2) == 0
	case "integer":
		if s.Minimum != nil && s.Maximum != nil {
			return pick(d, *s.Minimum, *s.Maximum)
		}
		return json.Number(pick(d, map[string][]string{
			"int64":  {"-9223372036854775808", "9223372036854775807", "5.0"},
			"uint64": {"0", "18446744073709551615", "1e3"},
			"":       {"-100000000000000000000"}}[s.Format]...))
	case "number":
		return pick(d, 0, -1.5, 1e30)
	case "string":
		return d.text(s)
	case "array":
		n := d.IntN(3)
		if s.MaxItems != nil {
			n = *s.MaxItems
		}
		list := make([]any, n)
		for i := range list {
			list[i] = d.allowed(s.Items, defs, depth-1)
		}
		return list
	case "object":
		object := map[string]any{}
		if s.AdditionalProperties != nil {
			object[d.text(s.PropertyNames)] = d.allowed(s.AdditionalProperties, defs, depth-1)
		} else {
			object["unknown"] = 1
		}
		for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
			if slices.Contains(s.Required, name) || depth > 0 && d.IntN(2) == 0 {
				object[name] = d.allowed(s.Properties[name], defs, depth-1)
			}
		}
		return object
	}
	return json.RawMessage(pick(d, `null`, `"a"`, `1.5`, `[{"a":true}]`))
}

func (d dice) text(s *jsonschema.Schema) string {
	switch {
	case s == nil:
		return "ü"
	case s.Format == "date-time":
		return pick(d, "2026-05-31T06:30:00Z", "0001-01-01T00:00:00.5+02:00")
	case s.ContentEncoding == "base64":
		return pick(d, "", "iVBOR/8=")
	}
	all := []string{"", "a", "0", "-7", "007", "1.5", "1e3", "true", "null", `"a\n"`, `"`}
	return pick(d, slices.DeleteFunc(all, func(text string) bool {
		return !regexp.MustCompile(s.Pattern).MatchString(text)
	})...)
}
