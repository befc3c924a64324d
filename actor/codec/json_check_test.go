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
		{new(map[string]any), "[1]", "a JSON array is no map[string]interface {}: want an object in { }"},
		{new([]string), `"a"`, "a JSON string is no []string: want a list in [ ]"},
		{new([]byte), "5", "a JSON number is no []uint8: want base64 in double quotes"},
		{new(int8), "300", "a JSON number 300 is no int8: want a whole number that fits"},
		{new(struct{ At []struct{ N string } }), `{"At":[{"N":true}]}`, "At.N: a JSON bool is no string"},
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
		{"Add", "5", ""}, {"Add", "null", "null is no int64"},
		{"Add", `"5"`, `"5" is no int64: want a whole number that fits, without quotes`},
		{"Add", "5.0", ""}, {"Add", "5.5", "5.5 is no int64"},
		{"Order", `{"item":"tea","ID":1,"v":2,"at":null,"note":null,"lines":[{"n":1}],"by":{"x":1},"any":{"x":null}}`,
			""}, {"Order", "null", ""}, {"Order", "[1]", ""},
		{"Order", `{"itm":"tea"}`,
			`there is no field "itm": want Any, At, By, Lines, Note, Paid, Tags, V, id, item`},
		{"Order", `{"at":"2026-05-31 06:30"}`,
			`at: "2026-05-31 06:30" is no time.Time: want a time such as "2026-05-31T06:30:00Z"`},
		{"Order", `{"paid":"1","at":"2026-05-31T06:30:00+02:00"}`, ""},
		{"Order", `{"item":null}`, "item: null is no string"},
		{"Order", `{"lines":[{},{"n":null}]}`, "lines[1].n: null is no int"},
		{"Order", `{"lines":[{"m":1}]}`, `lines[0]: there is no field "m": want N`},
		{"Order", `{"by":{"x":1,"x":2}}`, `by: "x" comes twice`}, {"Order", `{"by":{"x":null}}`,
			"by.x: null"},
	} {
		if err := CheckJSON(types[x.method], []byte(x.arg)); (err == nil) != (x.want == "") ||
			err != nil && !strings.HasPrefix(err.Error(), x.want) {
			t.Errorf("%s(%s): %v, want %q", x.method, x.arg, err, x.want)
		}
	}
}
