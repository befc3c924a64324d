package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

// top is the repository's top directory.
const top = "../../../.."

// A change of the product can leave a mutant without its text. This test says so at once; the tests
// of the mutants run only before a release.
func TestEachMutantFindsItsText(t *testing.T) {
	if _, err := build(os.DirFS(top)); err != nil {
		t.Error(err)
	}
}

const gate = `package gate

type Gate[T any] struct{ log []string }

func (g *Gate[T]) Admit(n int) (verdict string) {
	defer func() { verdict += "." }()
	if n < 0 { // n > 9 is for later
		return "negative"
	}
	switch {
	case n > 9 &&
		n != 12:
		return "large"
	}
	g.note("in")
	return "admitted"
}

func (g *Gate[T]) note(s string) { g.log = append(g.log, s) }
`

func withTable(table string) fstest.MapFS {
	return fstest.MapFS{
		"gate/gate.go":      {Data: []byte(gate)},
		"gate/" + tablePath: {Data: []byte(table)},
	}
}

func TestWrongEntryIsNamed(t *testing.T) {
	const admit = "mutant M\nfunc Gate.Admit\n"
	for table, want := range map[string]string{
		admit + "- n > 8\n+ false":                `gate.M: "n > 8" occurs 0 times in Gate.Admit`,
		admit + "- return\n+ return":              `gate.M: "return" occurs 3 times`,
		admit + "- g.log":                         `gate.M: "g.log" occurs 0 times`,
		admit + "- n < 0\n+ n <":                  "gate.M: the weakened Admit is not valid Go",
		admit + "- n < 0\n" + admit[9:] + "- < 0": "gate.M: its replacements in Admit overlap",
		admit + "- g.note\n" + admit + "- g.note": "gate.M: the name is taken",
		"mutant M\nfunc Admit\n- n < 0":           "gate.M: the package has 0 functions Admit",
		"mutant M":                                "mutant M has no replacement",
		"mutant M\n- n < 0":                       `line 2: unexpected "- n < 0"`,
		"func Gate.Admit":                         "line 1: unexpected",
	} {
		if _, err := build(withTable(table)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("table %q: got %v, want an error with %q", table, err, want)
		}
	}
}

const gateTable = `
# The text spans two lines, and a comment repeats a part of it.
mutant Shouts
func Gate.Admit
- n > 9 && n != 12: return "large"
+ n > 9:
+ 	return shout("large")
> import "strings"
> func shout(s string) string { return strings.ToUpper(s) }

mutant Forgets
func Gate.note
- g.log = append(g.log, s)

mutant Unreached
func Gate.Admit
- return "negative"
+ return ""
`

const gateTest = `package gate

import (
	"fmt"
	"testing"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

func TestGate(t *testing.T) {
	for _, names := range [][]string{{"gate.Shouts", "gate.Forgets"}, {"gate.Unreached"}, nil} {
		var g Gate[int]
		disable := mutants.Enable(t, names...)
		fmt.Println(g.Admit(12), g.Admit(10), g.Admit(1), g.log)
		disable()
	}
}
`

func TestOneBuildSwitchesEachMutant(t *testing.T) {
	fsys := withTable(gateTable)
	fsys["gate/gate_test.go"] = &fstest.MapFile{Data: []byte(gateTest)}
	fsys["go.mod"] = &fstest.MapFile{Data: []byte("module github.com/ringfence/ringfence\ngo 1.24")}
	module, reached := t.TempDir(), t.TempDir()
	must(t, os.CopyFS(module, fsys))
	must(t, os.CopyFS(filepath.Join(module, "ring/util/mutants"), os.DirFS("..")))
	t.Chdir(module)
	t.Setenv("RINGFENCE_TEST_REACHED", reached)
	t.Setenv("GOWORK", "off")

	o, err := build(fsys)
	must(t, err)
	must(t, o.write("out"))

	out, err := exec.Command("go", "test", "-v", "-overlay=out/overlay.json", "./gate").CombinedOutput()
	const healthy = "admitted. large. admitted. [in in]\n"
	if want := "LARGE. LARGE. admitted. []\n" + healthy + healthy; err != nil ||
		!strings.Contains(string(out), want) {
		t.Errorf("with the overlay: %v\n%s\nwant\n%s", err, out, want)
	}
	for name, want := range map[string]bool{"Shouts": true, "Forgets": true, "Unreached": false} {
		if _, err := os.Stat(filepath.Join(reached, "gate."+name)); (err == nil) != want {
			t.Errorf("%s is recorded as reached: %t, want %t", name, err == nil, want)
		}
	}

	out, err = exec.Command("go", "test", "./gate").CombinedOutput()
	if err == nil || !strings.Contains(string(out), "cannot enable the mutant gate.Shouts") {
		t.Errorf("without the overlay: %v\n%s", err, out)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
