package main

import (
	"maps"
	"strings"
	"testing"
	"testing/fstest"
)

func TestEachTestGetsItsStep(t *testing.T) {
	fsys := fstest.MapFS{
		"go.mod":       {Data: []byte("module m\n")},
		"peers/go.mod": {Data: []byte("// Comment.\nmodule other\n")},
	}
	names := []string{"a/deleted_test.go"}
	for name, src := range map[string]string{
		"a/a_test.go": `package a
			func TestMain(m *M) {}
			func Testify() {}
			func TestQuick(t *T) { loop(t) }
			func FuzzQuick(f *F) {}
			func TestSlow(t *T) { slowtest.Only(t) }
			func TestSlowPart(t *T) { t.Run("part", part) }
			func TestByHelper(t *T) { upgrade(t) }
			func TestOverrides(t *T) { slowtest.Step(t, "web"); upgrade(t) }
			func ExampleSilent() {}
			func Example() {
				// Output: 1
			}`,
		"a/helpers_test.go": `package a
			func loop(t *T) { loop(t) }
			func part(t *T) { slowtest.Only(t) }
			func upgrade(t *T) { slowtest.Step(t, "upgrade") }`,
		"a/tagged_test.go":  "//go:build slow\n\npackage a; func TestTagged(t *T) {}",
		"a/mutant_test.go":  "//go:build mutant\n\npackage a; func TestRules(t *T) { upgrade(t) }",
		"a/typo_test.go":    "//go:build slwo\n\npackage a; func TestTypo(t *T) { upgrade(t) }",
		"a/a_plan9_test.go": "package a; func TestElsewhere(t *T) {}",
		".ci/b/b_test.go":   "package b; func TestTool(t *T) {}",
		"peers/c/c_test.go": "package c; func TestPeer(t *T) {}",
	} {
		fsys[name] = &fstest.MapFile{Data: []byte(src)}
		names = append(names, name)
	}

	tests, err := scan(fsys, names)
	if err != nil {
		t.Fatal(err)
	}
	got := make(map[string]string)
	for _, x := range tests {
		got[x.pkg+" "+x.name] = strings.Join(x.steps, " ")
	}

	want := map[string]string{
		"m/a TestQuick":     "test",
		"m/a FuzzQuick":     "test",
		"m/a Example":       "test",
		"m/a TestSlow":      "slow",
		"m/a TestSlowPart":  "slow",
		"m/a TestTagged":    "slow",
		"m/a TestByHelper":  "upgrade",
		"m/a TestOverrides": "web",
		"m/a TestRules":     "mutants",
		"m/a TestTypo":      "",
		"m/a TestElsewhere": "",
		"m/.ci/b TestTool":  "tools",
		"other/c TestPeer":  "peers",
	}
	if !maps.Equal(got, want) {
		t.Errorf("the steps are\n%q, want\n%q", got, want)
	}
}
