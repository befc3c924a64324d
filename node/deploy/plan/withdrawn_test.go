package plan

import (
	"fmt"
	"strings"
	"testing"
)

func TestRollbackNamesTheReleaseThatItEnds(t *testing.T) {
	// A history has the versions of each deployment, whose time is its place. Uploads were at 0.
	for history, want := range map[string]string{
		"a":               "[]",
		"a a":             "[]",
		"a b a":           "[{b [C] 1}]",
		"a ab ab b a":     "[{b [C] 1}]",
		"a ab b":          "[{a [C] 0}]",
		"a ab a a ab b a": "[{b [C] 4}]",
		"a b bc a":        "[{c [C] 2} {b [C] 1}]",
		"a b c a":         "[{c [C] 2} {b [C] 1}]",
		"a ab ac a":       "[{c [C] 2} {b [C] 1}]",
		"a b c b a":       "[{c [C] 2} {b [C] 1}]",
		"a b c b":         "[{c [C] 2}]",
		"a b a c a":       "[{c [C] 3}]",
		"b c a":           "[{c [C] 1} {b [C] 0}]", // the history has lost a
		"a n a":           "[]",                    // n has no classes
	} {
		w := &Worker{Versions: []Version{{ID: "n"}}}
		for _, id := range []string{"a", "b", "c"} {
			w.Versions = append(w.Versions, Version{ID: id, Classes: map[string]string{"C": "X"}})
		}
		for at, ids := range strings.Fields(history) {
			w.Split = Split{Stable: ids[:1], Next: ids[1:]}
			w.History = append(w.History, Deployment{At: int64(at), Split: w.Split})
		}

		if got := fmt.Sprint(w.ListWithdrawn()); got != want {
			t.Errorf("%s: got %s, want %s", history, got, want)
		}
	}
}

func TestVersionMustBelongToTheClass(t *testing.T) {
	table := &Table{
		Names: Names{Classes: map[string]Class{"shop_Cart": {Worker: "shop", Export: "Basket"},
			"Counter": {}}},
		Workers: map[string]*Worker{
			"shop": {Versions: []Version{{ID: "ab12"}, {ID: "ab34"}},
				History: []Deployment{{Split: Split{Stable: "ef56"}},
					{Split: Split{Stable: "ab12"}}}},
			"blog": {Versions: []Version{{ID: "cd78"}}},
		}}
	for _, c := range []struct{ class, version, want string }{
		{"shop_Cart", "AB1", "ab12"},
		{"shop_Cart", "ef", "ef56"},
		{"shop_Cart", "ab", "give more digits"},
		{"shop_Cart", "cd", "belongs to the Worker blog"},
		{"shop_Cart", "99", "has no version"},
		{"shop_Cart", " ", "has no version"},
		{"Counter", "ab12", "only Workers have versions"},
		{"Basket", "ab12", "--class shop_Cart"},
		{"Cart", "ab12", "no Worker has the class"},
	} {
		id, err := table.ResolveVersion(c.class, c.version)
		if id != c.want && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s, %q: got %q, %v; want %s", c.class, c.version, id, err, c.want)
		}
	}
}
