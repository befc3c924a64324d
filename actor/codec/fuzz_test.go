package codec

import "testing"

// FuzzUnmarshal decodes values into types of users. A decoded value can be encoded and decoded
// again. Only well-formed bytes come here: stored values were written by the class itself, and
// transport.ValidateFor checks arguments first.
func FuzzUnmarshal(f *testing.F) {
	type inner struct {
		A int8
		B []string
	}
	type outer struct {
		N     uint16 `json:"n"`
		Inner *inner
		Map   map[string]inner
		Any   any
		inner
	}
	for _, v := range []any{1, "x", []int{1, 2}, map[string]any{"n": 5, "Any": []any{1, nil}},
		outer{Inner: &inner{A: 1, B: []string{"b"}}, Map: map[string]inner{"k": {}}}} {
		b, err := Marshal(v)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if anyValue.Validate(b) != nil || len(b) > 1<<16 {
			return
		}
		for _, into := range []func() any{
			func() any { return new(any) }, func() any {
				return new(outer)
			}, func() any { return new([]int32) }, func() any { return new(map[string]float64) }} {
			v := into()
			if Unmarshal(b, v) != nil {
				continue
			}
			again, err := Marshal(v)
			if err != nil {
				continue // a key of a map that JSON's rules do not allow, or nested too deep
			}
			if err := Unmarshal(again, into()); err != nil {
				t.Fatalf("%x became %x, which cannot be read into a %T: %v", b, again, v, err)
			}
		}
	})
}
