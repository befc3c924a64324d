package build

import (
	"reflect"
	"strings"
	"testing"
)

// of makes a build of a text: "Cart:1 Add Total; Note: Get".
func of(text string) *Build {
	if text == "?" {
		return nil
	}
	b := new(Build)
	for part := range strings.SplitSeq(text, "; ") {
		words := strings.Fields(part)
		name, state, _ := strings.Cut(words[0], ":")
		b.Classes = append(b.Classes, Class{Name: name, State: len(state), Methods: words[1:]})
	}
	return b
}

// Versions are written in strokes: Cart:II has state version 2.
func TestMayTake(t *testing.T) {
	for _, c := range []struct {
		name, from, to string
		stored         map[string]int
		want           bool
	}{
		{"the same program", "Cart: Add", "Cart: Add", nil, true},
		{"a newer one", "Cart: Add", "Cart: Add Total", nil, true},
		{"an older one, without a method", "Cart: Add Total", "Cart: Add", nil, false},
		{"an older one, without a class", "Cart: Add; Note: Get", "Cart: Add", nil, false},
		{"an older one, of a lower state version", "Cart:II Add", "Cart:I Add", nil, false},
		{"each lacks something", "Cart: Add Total", "Cart: Add Sum", nil, true},
		{"each lacks something, and the state is newer", "Cart:II Add Total", "Cart:I Add Sum",
			map[string]int{"Cart": 2}, false},
		{"the state is newer than both", "Cart:I Add", "Cart:I Add", map[string]int{"Cart": 2},
			false},
		{"the state is old", "Cart:II Add", "Cart:II Add", map[string]int{"Cart": 1}, true},
		{"it does not say", "Cart: Add", "?", nil, true},
		{"it does not say, and there are state versions", "Cart:I Add", "?",
			map[string]int{"Cart": 1}, false},
	} {
		if got := MayTake(of(c.from), of(c.to), c.stored); got != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}

func TestCanRun(t *testing.T) {
	b := of("Cart:I Add Total")
	for _, c := range []struct {
		b             *Build
		class, method string
		stored        int
		want          bool
	}{
		{b, "Cart", "Total", 1, true}, {b, "Cart", "Sum", 1, false}, {b, "Note", "Get", 0, false},
		{b, "Cart", "Add", 2, false},
		{nil, "Cart", "Add", 0, false},
	} {
		if got := c.b.CanRun(c.class, c.method, map[string]int{"Cart": c.stored}); got != c.want {
			t.Errorf("%s.%s, stored %d: %v", c.class, c.method, c.stored, got)
		}
	}
}

func TestDifferences(t *testing.T) {
	nodes := []string{"a", "b", "c"}
	if d := Differences(nodes, []*Build{of("Cart: Add"), nil, of("Cart: Add")}); d != nil {
		t.Errorf("equal programs differ in %+v", d)
	}
	got := Differences(nodes, []*Build{of("Cart: Add; Same: Get"), nil,
		of("Cart:I Add Total; Note: Get; Same: Get")})
	want := []Difference{
		{"Cart", []NodeClass{{Node: "a", Lacks: []string{"Total"}}, {Node: "c", State: 1}}},
		{"Note", []NodeClass{{Node: "a", Missing: true}, {Node: "c"}}},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
