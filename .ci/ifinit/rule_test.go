package main

import "testing"

func TestInitSetsWhatIsTested(t *testing.T) {
	for code, want := range map[string]int{
		"if x == nil {}":                               0,
		"if err := f(); err != nil {}":                 0,
		"if v, ok := m[k]; ok {}":                      0,
		"if p.n, err = f(); err != nil {}":             0,
		"if p.list = f(); len(p.list) > 0 {}":          0,
		"if p := f(); p.done {}":                       0,
		"if m[k]--; m[k] == 0 {}":                      0,
		"if a, b = f(), g(); a < b {}":                 0,
		"if n := f(); all(func() bool { return n }){}": 0,
		"switch n := f(); { case x: ; case n > 0: }":   0,
		"switch v := f(); v.(type) {}":                 0,

		"if mu.Unlock(); x == nil {}":        1,
		"if p.copied = t; err != nil {}":     1,
		"if p.copied = t; p.done {}":         1,
		"if err = f(); p.err != nil {}":      1,
		"if n++; done {}":                    1,
		"if c <- 1; len(c) > 0 {}":           1,
		"if v := f(); done { use(v) }":       1,
		"if a, b = f(), g(); a > 0 {}":       1,
		"if a {} else if f(); b {}":          1,
		"go func() { if f(); b {} }()":       1,
		"switch mu.Unlock(); { case done: }": 1,
		"switch f(); v.(type) {}":            1,
	} {
		found, err := analyze("p.go", "package p; func _() { "+code+" }")
		if err != nil || len(found) != want {
			t.Errorf("%s: %d findings, error %v; want %d", code, len(found), err, want)
		}
	}
}
