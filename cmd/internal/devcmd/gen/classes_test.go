package gen

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// second defines class D with type *U, whose method Do is callable.
const second = `
type U struct{}

func newU(context.Context, *actor.State) (*U, error) { return &U{}, nil }

func (*U) Do(context.Context) error { return nil }

var D = actor.Define("D", newU)
`

// Whatever is wrong with class C, class D gets its stub, and the error names C's fault.
func TestOneBadClassHidesNoOther(t *testing.T) {
	slowtest.Only(t)
	shape := constructor + "func (*T) Two(context.Context, int, int) error { return nil }\n"
	cases := map[string]struct{ src, want string }{
		"shape":    {shape, "method Two"},
		"name":     {strings.Replace(constructor, `"C"`, `"a-b"`, 1), `"a-b"`},
		"variable": {strings.Replace(constructor, `"C"`, "n", 1) + `var n = "C"`, "not a constant"},
		"unknown":  {`var C = actor.Define("C", newMissing)`, "newMissing"},
		"twice":    {constructor + `var E = actor.Define("C", newU)`, "defined twice"},
		"case":     {constructor + `var E = actor.Define("c", newT)`, "stubs of the same name"},
		"taken":    {constructor + "type CRef int", "CRef is also declared"},
		"mine":     {constructor, "not written by ringfence gen"},
	}
	files := map[string]string{"mine/c_ref.go": "package p\n", "out/a.go": source(second + shape)}
	for name, c := range cases {
		files[name+"/a.go"] = source(second + c.src)
	}
	dir, list := newModule(t, files), fewLists()
	for name, c := range cases {
		changed, err := run(t.Context(), list, Options{Dir: filepath.Join(dir, name)})
		if !slices.Equal(changed, []string{filepath.Join(dir, name, "d_ref.go")}) || err == nil ||
			!strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: changed %v, error %v; want d_ref.go and %q", name, changed, err, c.want)
		}
	}
	// One file for all is written whole or not at all: it may have an earlier stub of C.
	out := filepath.Join(dir, "out", "refs.go")
	changed, err := run(t.Context(), list, Options{Dir: filepath.Dir(out), Out: out})
	if changed != nil || err == nil || !strings.Contains(err.Error(), "the stubs of D") {
		t.Errorf("with --out: changed %v, error %v", changed, err)
	}
}

// A package may have several releases of a class. The stub is that of the newest.
func TestNewestRelease(t *testing.T) {
	const up = "func(context.Context, *actor.State, int) error { return nil }"
	files := map[string]string{}
	for name, option := range map[string]string{"state": "actor.StateVersion(1, " + up + ")",
		"version": "actor.Version(2)"} {
		files[name+"/a.go"] = source(constructor +
			strings.Replace(second, `"D", newU`, `"C", newU, `+option, 1) +
			`var Old = actor.Define("C", newT, actor.Version(1))`)
	}
	dir, list := newModule(t, files), fewLists()
	for name := range files {
		in := filepath.Join(dir, filepath.Dir(name))
		_, err := run(t.Context(), list, Options{Dir: in})
		stub, _ := os.ReadFile(filepath.Join(in, "c_ref.go"))
		if err != nil || !strings.Contains(string(stub), "StartDo(") {
			t.Errorf("%s: %v\n%s", name, err, stub)
		}
	}
}

// Every example gets a stub for each of its classes, and compiles with them.
func TestExamples(t *testing.T) {
	slowtest.Only(t)
	const examples = "../../../../actor/examples"
	programs, err := filepath.Glob(examples + "/*/main.go")
	if err != nil || len(programs) < 11 {
		t.Fatalf("%d examples, %v", len(programs), err)
	}
	dir := newModule(t, nil)
	for _, program := range programs {
		from := filepath.Dir(program)
		if filepath.Base(from) == "caller" { // only a client, so gen rightly finds no class
			continue
		}

		to := filepath.Join(dir, filepath.Base(from))
		if err := os.CopyFS(to, os.DirFS(from)); err != nil {
			t.Fatal(err)
		}
		stockOnly := filepath.Base(from) == "proxy"
		changed, err := Run(t.Context(), Options{Dir: to})
		if err != nil || stockOnly != (len(changed) == 0) {
			t.Errorf("%s: changed %v, error %v", filepath.Base(from), changed, err)
		}
	}
	c := exec.CommandContext(t.Context(), "go", "vet", "./...")
	c.Dir = dir
	if out, err := c.CombinedOutput(); err != nil {
		t.Errorf("go vet: %v\n%s", err, out)
	}
}
