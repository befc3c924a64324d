package js_test

import (
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var (
	sizesNPM    = flag.String("sizes.npm", "", "a folder in which workerd is installed")
	sizesRecord = flag.Bool("sizes.record", false,
		"let TestSizesAreThoseOfWorkerd write the limits of workerd anew")
)

const (
	workerdSizesFile = "testdata/sizes/workerd.json"
	sizesPage        = "../../../cmd/workers/engines.md"
)

// sizeLimit is the result of a probe of testdata/sizes/probes.js.
type sizeLimit struct {
	Size  int
	Error string // empty if the largest size that was tried works
}

// By these factors a limit may differ from its record. It depends on the frames below the probe,
// and in V8 also on which compiler has reached a function.
const (
	quickJSSpread = 1.05
	v8Spread      = 2.0
)

func (l sizeLimit) isNear(size int, spread float64) bool {
	return float64(max(l.Size, size)) <= spread*float64(min(l.Size, size))
}

func readSizesFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func parseSizes(t *testing.T, text string) (limits map[string]sizeLimit) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &limits); err != nil || len(limits) == 0 {
		t.Fatalf("got %.200s, %v", text, err)
	}
	return limits
}

// TestSizesAreWorkerdsOrOnThePage: where an engine allows less than workerd, the page has a row
// with the probe's name and the limits of QuickJS, V8 and workerd.
func TestSizesAreWorkerdsOrOnThePage(t *testing.T) {
	slowtest.Only(t)
	p := jstest.NewProgram(readSizesFile(t, "testdata/sizes/probes.js") + `
		import { DurableObject } from "cloudflare:workers"
		export class Test extends DurableObject { run() { return measureAll() } }`)
	ours := parseSizes(t, jstest.NewWith(t, js.Config{}, p).Call("Test/a", "run", nil))
	workerds := parseSizes(t, readSizesFile(t, workerdSizesFile))
	page := readSizesFile(t, sizesPage)

	column, spread := 0, quickJSSpread
	if p.Engine == program.V8 {
		column, spread = 1, v8Spread
	}
	for name, got := range ours {
		want, recorded := workerds[name]
		isLower := got.Size < want.Size && !want.isNear(got.Size, spread)
		figures := findFigures(page, name)

		t.Logf("%s: %+v", name, got)
		switch {
		case !recorded:
			t.Errorf("%s is not recorded", name)
		case figures == nil && isLower:
			t.Errorf("%s: the page has no row for %d against %d", name, got.Size, want.Size)
		case figures != nil &&
			(!got.isNear(figures[column], spread) || !want.isNear(figures[2], v8Spread)):
			t.Errorf("%s: the page has %d, want %d and %d", name, figures, got.Size, want.Size)
		case p.Engine != program.V8 && isLower != strings.Contains(got.Error, "--engine v8"):
			t.Errorf("%s: the error at %d of %d is %q", name, got.Size, want.Size, got.Error)
		}
	}
}

// findFigures returns the three numbers in a row of the page, or nil.
func findFigures(page, name string) (figures []int) {
	row := regexp.MustCompile(`\n\| ` + regexp.QuoteMeta(name) + ` \|` +
		strings.Repeat(`[a-z ]*([\d,]+) \|`, 3)).FindStringSubmatch(page)
	if row == nil {
		return nil
	}
	for _, cell := range row[1:] {
		n, _ := strconv.Atoi(strings.ReplaceAll(cell, ",", "")) // 0 fails the comparison
		figures = append(figures, n)
	}
	return figures
}

func TestSizesAreThoseOfWorkerd(t *testing.T) {
	slowtest.Step(t, "workerd")
	if *sizesNPM == "" {
		t.Skip("it needs -sizes.npm")
	}
	out, err := exec.CommandContext(t.Context(),
		filepath.Join(*sizesNPM, "node_modules/.bin/workerd"), "test",
		"testdata/sizes/workerd.capnp").Output()
	if err != nil {
		t.Fatal(err)
	}
	if *sizesRecord {
		if err := os.WriteFile(workerdSizesFile, out, 0o644); err != nil {
			t.Fatal(err)
		}
	}

	recorded := parseSizes(t, readSizesFile(t, workerdSizesFile))
	for name, got := range parseSizes(t, string(out)) {
		if want := recorded[name]; !want.isNear(got.Size, v8Spread) {
			t.Errorf("%s: workerd allows %d, and the record has %d", name, got.Size, want.Size)
		}
	}
}
