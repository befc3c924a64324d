package codec

import (
	"reflect"
	"strings"
	"testing"
	"time"
)

type order struct {
	Common
	*Box[float64]
	Item  string `json:"item"`
	At    time.Time
	Note  *string
	Lines []struct{ N int }
	By    map[string]int
	Any   any
	Paid  int `json:",string"`
}

// TestJSONOfAnotherKind: what a caller hears needs no knowledge of Go's decoder.
func TestJSONOfAnotherKind(t *testing.T) {
	for _, x := range []struct {
		into      any
		arg, want string
	}{
		{new(map[string]any), "[1]", "cannot use a JSON array as map[string]interface {}: want an object in { }"},
		{new([]string), `"a"`, "cannot use a JSON string as []string: want a list in [ ]"},
		{new([]byte), "5", "cannot use a JSON number as []uint8: want base64 in double quotes"},
		{new(int8), "300", "cannot use a JSON number 300 as int8: want a whole number that fits"},
		{new(struct{ At []struct{ N string } }), `{"At":[{"N":true}]}`, "At.N: cannot use a JSON bool as string"},
	} {
		if err := UnmarshalJSON([]byte(x.arg), x.into); err == nil ||
			!strings.HasPrefix(err.Error(), x.want) {
			t.Errorf("%s: %v, want %q", x.arg, err, x.want)
		}
	}
}

func TestCheckJSON(t *testing.T) {
	types := map[string]reflect.Type{"Add": reflect.TypeFor[int64](),
		"Order": reflect.TypeFor[order]()}
	for _, x := range []struct{ method, arg, want string }{
		{"Add", "5", ""}, {"Add", "null", "cannot use null as int64"},
		{"Add", `"5"`, `cannot use "5" as int64: want a whole number that fits, without quotes`},
		{"Add", "5.0", ""}, {"Add", "5.5", "cannot use 5.5 as int64"},
		{"Order", `{"item":"tea","ID":1,"v":2,"at":null,"note":null,"lines":[{"n":1}],"by":{"x":1},"any":{"x":null}}`,
			""}, {"Order", "null", ""}, {"Order", "[1]", ""},
		{"Order", `{"itm":"tea"}`,
			`there is no field "itm": want Any, At, By, Lines, Note, Paid, Tags, V, id, item`},
		{"Order", `{"at":"2026-05-31 06:30"}`,
			`at: cannot use "2026-05-31 06:30" as time.Time: want a time such as "2026-05-31T06:30:00Z"`},
		{"Order", `{"paid":"1","at":"2026-05-31T06:30:00+02:00"}`, ""},
		{"Order", `{"item":null}`, "item: cannot use null as string"},
		{"Order", `{"lines":[{},{"n":null}]}`, "lines[1].n: cannot use null as int"},
		{"Order", `{"lines":[{"m":1}]}`, `lines[0]: there is no field "m": want N`},
		{"Order", `{"by":{"x":1,"x":2}}`, `by: duplicate name "x"`}, {"Order", `{"by":{"x":null}}`,
			"by.x: cannot use null"},
	} {
		if err := CheckJSON(types[x.method], []byte(x.arg)); (err == nil) != (x.want == "") ||
			err != nil && !strings.HasPrefix(err.Error(), x.want) {
			t.Errorf("%s(%s): %v, want %q", x.method, x.arg, err, x.want)
		}
	}
}
