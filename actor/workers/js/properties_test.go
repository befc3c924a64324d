package js_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/evanw/esbuild/pkg/api"

	"github.com/ringfence/ringfence/actor/workers/compat"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
)

// globalsDir has a Worker and its recorded answers. TestRecordedGlobalsAreThoseOfWorkerd in
// cmd/internal/e2e/conform records workerd's.
const globalsDir = "testdata/globals/"

func engineName() string {
	if js.OnV8 {
		return "V8"
	}
	return "QuickJS"
}

func readText(t *testing.T, file string) string {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// askGlobals calls a method of the Worker in globalsDir.
func askGlobals(t *testing.T, method string) (answer string) {
	built := api.Build(api.BuildOptions{EntryPoints: []string{globalsDir + "worker.js"},
		Bundle: true, Format: api.FormatESModule, External: []string{"cloudflare:*"}})
	if len(built.Errors) > 0 {
		t.Fatal(built.Errors[0].Text)
	}
	p := jstest.NewProgram(string(built.OutputFiles[0].Contents) +
		"export class Probe extends Test {}")
	p.Compat = compat.Settings{Date: "2026-12-01"}

	w := jstest.NewWith(t, js.Config{}, p)
	if err := w.Ref("Probe/a").Call(t.Context(), method, nil, &answer); err != nil {
		t.Fatal(err)
	}
	return answer
}

// properties has the keys of objects, by their paths. A key <Name> stands for Name.prototype's.
type properties map[string][]string

func parseProperties(text string) properties {
	all := properties{}
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		all[fields[0]] = fields[1:]
	}
	return all
}

func (p properties) has(object, key string) bool {
	return slices.ContainsFunc(p[object], func(own string) bool {
		return own == key || own[0] == '<' && p.has(strings.Trim(own, "<>")+".prototype", key)
	})
}

// without returns the paths of the properties that other lacks.
func (p properties) without(other properties) (paths []string) {
	for object, keys := range p {
		for _, key := range keys {
			if !other.has(object, key) {
				paths = append(paths, strings.TrimPrefix(object+"."+key, "globalThis."))
			}
		}
	}
	slices.Sort(paths)
	return paths
}

// readDifferences returns the patterns in the manual's rows of one kind, for this engine.
func readDifferences(t *testing.T, kind string) (patterns []string) {
	row := regexp.MustCompile(`(?m)^\| (?:both|` + engineName() + `) \| ` + kind + ` ([^|]*)`)
	page := readText(t, "../../../cmd/workers/engines.md")
	for _, m := range row.FindAllStringSubmatch(page, -1) {
		for _, name := range regexp.MustCompile("`(.+?)`").FindAllStringSubmatch(m[1], -1) {
			patterns = append(patterns, name[1])
		}
	}
	return patterns
}

// matchesPattern reports whether a pattern covers a property, or an object that contains it.
func matchesPattern(pattern, name string) bool {
	itself, _ := path.Match(pattern, name)
	return itself || strings.HasPrefix(name, pattern+".")
}

func TestManualListsThePropertiesThatDifferFromWorkerd(t *testing.T) {
	workerd := parseProperties(readText(t, globalsDir+"properties.txt"))
	ours := parseProperties(askGlobals(t, "properties"))
	missing, extra := workerd.without(ours), ours.without(workerd)
	t.Logf("%d are missing and %d extra", len(missing), len(extra))

	listed := readDifferences(t, "no")
	for _, name := range missing {
		if !slices.ContainsFunc(listed, func(p string) bool { return matchesPattern(p, name) }) {
			t.Errorf("%s is missing; add it to the runtime, or to engines.md", name)
		}
	}
	for kind, names := range map[string][]string{"no": missing, "additional": extra} {
		for _, p := range readDifferences(t, kind) {
			if !slices.ContainsFunc(names, func(n string) bool { return matchesPattern(p, n) }) {
				t.Errorf("engines.md wrongly says %q", kind+" "+p)
			}
		}
	}
}

func TestGlobalsBehaveAsInWorkerd(t *testing.T) { wantRecording(t, "behavior") }

func TestSortsGiveTheOrderOfWorkerd(t *testing.T) { wantRecording(t, "sorts") }

func TestLocalesFormatAsInWorkerd(t *testing.T) {
	if js.OnV8 {
		t.Skip("Node.js has its own release of the data")
	}
	wantRecording(t, "locales")
}

func wantRecording(t *testing.T, method string) {
	got := strings.Split(askGlobals(t, method), "\n")
	for i, want := range strings.Split(readText(t, globalsDir+method+".txt"), "\n") {
		if got[i] != want {
			t.Errorf("got %s\nwant %s", got[i], want)
		}
	}
}

func TestDatesAreReadAsInWorkerd(t *testing.T) {
	// QuickJS also reads some times that V8 refuses. Stored data may depend on that.
	differing := map[string]string{}
	for line := range strings.Lines(readText(t, globalsDir+"dates-quickjs.txt")) {
		differing[line[:strings.LastIndexByte(line, ' ')]] = strings.TrimSuffix(line, "\n")
	}

	got := strings.Split(askGlobals(t, "dates"), "\n")
	for i, want := range strings.Split(readText(t, globalsDir+"dates.txt"), "\n") {
		if own, ok := differing[want[:max(strings.LastIndexByte(want, ' '), 0)]]; ok && !js.OnV8 {
			want = own
		}
		if got[i] != want {
			t.Errorf("got %s, want %s", got[i], want)
		}
	}
}

func TestErrorsAreLoggedDespiteTheStackHook(t *testing.T) {
	for hook, want := range map[string]string{
		`(error, sites) => sites`: "",
		`() => { throw 1 }`:       "",
		`() => Symbol()`:          "",
		`(error, sites) => error + sites.map((site) => "\n    at " + site).join("")`: "worker.js:3",
	} {
		w := jstest.New(t, `import { DurableObject } from "cloudflare:workers"
			Error.prepareStackTrace = `+hook+`
			function fail() { return new RangeError("out of stock") }
			export class Test extends DurableObject {
				report() { reportError(fail()) }
				run() { throw fail() }
			}`)
		w.Call("Test/a", "report", nil)
		log := w.Log()
		if !strings.Contains(log, "RangeError: out of stock") || !strings.Contains(log, want) {
			t.Errorf("%s: the log has %s", hook, log)
		}
		if got := w.Call("Test/a", "run", nil); !strings.Contains(got, "out of stock") {
			t.Errorf("%s: the caller got %s", hook, got)
		}
	}
}

func TestBeaconIsPosted(t *testing.T) {
	posts := make(chan string, 1)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		posts <- r.Method + " " + string(body)
	}))
	defer server.Close()

	w := jstest.New(t, `import { DurableObject } from "cloudflare:workers"
		export class Test extends DurableObject {
			send(url) { return navigator.sendBeacon(url, "seen") }
		}`)
	if got := w.Call("Test/a", "send", server.URL); got != "true" {
		t.Fatal(got)
	}
	if got := <-posts; got != "POST seen" {
		t.Errorf("got %q", got)
	}
}
