package js_test

import (
	"fmt"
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

	"github.com/ringfence/ringfence/actor/js"
	"github.com/ringfence/ringfence/actor/js/compat"
	"github.com/ringfence/ringfence/actor/js/jstest"
	"github.com/ringfence/ringfence/actor/js/program"
)

// globalsDir has a Worker and its recorded answers. TestRecordedGlobalsAreThoseOfWorkerd in
// cmd/workers/conform records workerd's. The files 0.6.0-*.txt come from that release's binary.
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
func askGlobals(t *testing.T, method string, before070 bool) (answer string) {
	built := api.Build(api.BuildOptions{EntryPoints: []string{globalsDir + "worker.js"},
		Bundle: true, Format: api.FormatESModule, External: []string{"cloudflare:*"}})
	if len(built.Errors) > 0 {
		t.Fatal(built.Errors[0].Text)
	}
	p := jstest.NewProgram(string(built.OutputFiles[0].Contents) +
		"export class Probe extends Test {}")
	p.Compat = compat.Settings{Date: "2026-12-01"}
	p.Before070 = before070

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

func propertiesOf060(t *testing.T) properties {
	return parseProperties(readText(t, globalsDir+"0.6.0-"+strings.ToLower(engineName())+".txt"))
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
	for _, m := range row.FindAllStringSubmatch(readText(t, "../../cmd/workers/engines.md"), -1) {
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
	ours, earlier := parseProperties(askGlobals(t, "properties", false)), propertiesOf060(t)
	missing, extra := workerd.without(ours), ours.without(workerd)
	t.Logf("%d are missing and %d extra; in 0.6.0, %d and %d", len(missing), len(extra),
		len(workerd.without(earlier)), len(earlier.without(workerd)))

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

	if removed := earlier.without(ours); len(removed) > 0 {
		t.Errorf("these were removed: %v", removed)
	}
}

func TestEarlierVersionsKeepTheirProperties(t *testing.T) {
	got, want := parseProperties(askGlobals(t, "properties", true)), propertiesOf060(t)
	if added, removed := got.without(want), want.without(got); len(added)+len(removed) > 0 {
		t.Errorf("added %v, and removed %v", added, removed)
	}
}

func TestCodeThatMayNoticeAnAdditionIsMarked(t *testing.T) {
	added := parseProperties(askGlobals(t, "properties", false)).without(propertiesOf060(t))
	if len(added) == 0 {
		t.Fatal("nothing was added")
	}
	for _, code := range append(added, `const g = globalThis; g[name]`, `for (k in self) {}`,
		`Object.keys(global)`, `Function("return this")()`, `(0, eval)("this")`,
		`new Date(text)`, `Date.parse(text)`, `Error.prepareStackTrace = f`) {
		if strings.HasPrefix(code, "@@") { // a symbol is no variable
			code = "globalThis." + code
		}
		if !program.DiffersSince070([]byte(code)) {
			t.Errorf("%s is not marked", code)
		}
	}

	const trivial = `export default { async fetch(request, env) { return new Response("hello") } }`
	if program.DiffersSince070([]byte(trivial)) {
		t.Error("a trivial Worker is marked")
	}
}

func TestGlobalsBehaveAsInWorkerd(t *testing.T) {
	got := strings.Split(askGlobals(t, "behavior", false), "\n")
	for i, want := range strings.Split(readText(t, globalsDir+"behavior.txt"), "\n") {
		if got[i] != want {
			t.Errorf("got %s\nwant %s", got[i], want)
		}
	}
}

func TestDatesAreReadAsInWorkerd(t *testing.T) {
	// QuickJS has always read these, and some that V8 refuses. Stored data may depend on that.
	differs := regexp.MustCompile(`^"(-1|0001-01-01 00:00:00)" | null$`)

	got := strings.Split(askGlobals(t, "dates", false), "\n")
	earlier := strings.Split(askGlobals(t, "dates", true), "\n")
	for i, want := range strings.Split(readText(t, globalsDir+"dates.txt"), "\n") {
		if !js.OnV8 && differs.MatchString(want) {
			want = earlier[i]
		}
		if got[i] != want {
			t.Errorf("got %s, want %s", got[i], want)
		}
	}
}

func TestEarlierVersionsKeepTheirDatesAndStacks(t *testing.T) {
	if js.OnV8 {
		t.Skip("V8 has not changed")
	}
	got := askGlobals(t, "behavior", true)
	for _, want := range []string{"\ndate [true,null,", "\nconstructed \"Error\\n    at make "} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is not in\n%s", want, got)
		}
	}
}

func TestEarlierVersionsKeepTheirMessagesAtLimits(t *testing.T) {
	if js.OnV8 {
		t.Skip("V8 has not changed")
	}
	const code = `import { DurableObject } from "cloudflare:workers"
		export class Test extends DurableObject {
			run() { try { this.#recur() } catch (e) { return e.message === "stack overflow" } }
			#recur() { return 1 + this.#recur() }
		}`
	if !program.DiffersSince070([]byte(code)) {
		t.Error("a deployment of this code would get no mark")
	}

	for _, isEarlier := range []bool{true, false} {
		p := jstest.NewProgram(code)
		p.Before070 = isEarlier
		got := jstest.NewWith(t, js.Config{}, p).Call("Test/a", "run", nil)
		if got != fmt.Sprint(isEarlier) {
			t.Errorf("an earlier version: %v; the message is as it was: %s", isEarlier, got)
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
