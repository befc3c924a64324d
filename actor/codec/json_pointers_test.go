package codec

import (
	"math/big"
	"testing"
)

// branch contains itself and a map whose elements have methods for pointers only.
type branch struct {
	Sums     map[string]big.Int
	Children []*branch `json:",omitempty"`
}

type Totals struct{ Sum map[string]big.Int }

// A result in JSON is valid and complete, wherever the value is.
func TestResultsInJSON(t *testing.T) {
	n := *big.NewInt(7)
	sums := map[string]big.Int{"a": n}
	for want, v := range map[string]any{
		`null`:           nil,
		`"<a> & b"`:      "<a> & b",
		`{"a":7}`:        sums,
		`{"a":[7]}`:      map[string][]big.Int{"a": {n}},
		`{"a":[7,7]}`:    map[string][2]big.Int{"a": {n, n}},
		`{"a":{"N":7}}`:  map[string]struct{ N big.Int }{"a": {n}},
		`{"a":{"b":7}}`:  map[string]map[string]big.Int{"a": {"b": n}},
		`[{"a":7},null]`: []map[string]big.Int{sums, nil},
		`[7]`:            [1]big.Int{n},
		`{"sums":{"a":7}}`: &struct {
			Sums map[string]big.Int `json:"sums"`
			None map[string]big.Int `json:"none,omitempty"`
		}{Sums: sums},
		`{"Sum":{"a":7},"X":1}`: struct {
			Totals
			X, y int
		}{Totals{sums}, 1, 2},
		`{"Sums":{"a":7},"Children":[{"Sums":null}]}`: branch{sums, []*branch{{}}},
	} {
		if got, err := MarshalJSON(v); err != nil || string(got) != want {
			t.Errorf("%T: got %s, %v, want %s", v, got, err, want)
		}
	}
}
