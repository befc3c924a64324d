package wrangler

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

// files are those of a project. A text that begins with "-> " makes a link.
type files map[string]string

// enter writes a project, and makes it the working directory. Unless the files say otherwise, it
// has a configuration and a module.
func enter(t testing.TB, own files) {
	t.Helper()
	t.Chdir(t.TempDir())
	t.Setenv("CLOUDFLARE_ENV", "")
	t.Setenv("NODE_ENV", "")
	all := files{"src/index.ts": "export default {}"}
	if own["wrangler.toml"] == "" && own[newFormat] == "" {
		all["wrangler.jsonc"] = config("")
	}
	maps.Copy(all, own)
	write(t, all)
}

func write(t testing.TB, all files) {
	t.Helper()
	for name, text := range all {
		err := os.MkdirAll(filepath.Dir(name), 0o755)
		if to, isLink := strings.CutPrefix(text, "-> "); err == nil && isLink {
			err = os.Symlink(to, name)
		} else if err == nil {
			err = os.WriteFile(name, []byte(text), 0o755)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// config returns a Wrangler file with further keys on its second line.
func config(keys string) string {
	return `{"name": "app", "main": "src/index.ts",` + "\n" + keys + "}"
}

func tryBuild(t testing.TB, o Options) (*Project, *deploy.Upload, error) {
	p, err := Read(o)
	if err != nil {
		return p, nil, err
	}
	u, err := p.Build(t.Context())
	return p, u, err
}

func build(t testing.TB, o Options) (*Project, *deploy.Upload) {
	t.Helper()
	p, u, err := tryBuild(t, o)
	if err != nil {
		t.Fatal(err)
	}
	return p, u
}

func same(t testing.TB, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

func says(t testing.TB, got any, want string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(got), want) {
		t.Errorf("got  %v\nwant %s", got, want)
	}
}

const fullJSON = `// a comment
{
  "$schema": "x", "name": "app", "main": "src/index.ts", "compatibility_date": "2026-01-01",
  "vars": {"TEXT": "größer", "DEEP": {"z": 1, "a": [true, 2.5]}}, /* another */
  "secrets": {"required": ["KEY"]},
  "limits": {"cpu_ms": 50000},
  "durable_objects": {"bindings": [{"name": "ROOM", "class_name": "Room"},]},
  "migrations": [{"tag": "v1", "new_sqlite_classes": ["Old"]},
    {"tag": "v2", "renamed_classes": [{"from": "Old", "to": "Room"}], "deleted_classes": ["X"]}],
} // the end`

const fullTOML = `name = "app" # a comment
main = 'src\index.ts'
compatibility_date = 2026-01-01
secrets.required = ["KEY"]
[vars]
TEXT = "größer"
DEEP = { z = 1, a = [true, 2.5] }
[limits]
cpu_ms = 50000
[[durable_objects.bindings]]
name = "ROOM"
class_name = "Room"
[[migrations]]
tag = "v1"
new_sqlite_classes = ["Old"]
[[migrations]]
tag = "v2"
deleted_classes = ["X"]
[[migrations.renamed_classes]]
from = "Old"
to = "Room"`

// savedAs are the ways in which editors save a text.
var savedAs = map[string]func(string) string{
	"plain": func(s string) string { return s },
	"windows": func(s string) string {
		return "\ufeff" + strings.ReplaceAll(s+"\n", "\n", "\r\n")
	},
	"utf-16": func(s string) string {
		b := []byte{0xff, 0xfe}
		for _, c := range utf16.Encode([]rune(s)) {
			b = append(b, byte(c), byte(c>>8))
		}
		return string(b)
	},
}

func TestFormatsAsPeopleSaveThem(t *testing.T) {
	for name, text := range (files{"wrangler.json": fullJSON, "wrangler.toml": fullTOML}) {
		for how, save := range savedAs {
			t.Run(name+"/"+how, func(t *testing.T) {
				enter(t, files{name: save(text), ".dev.vars": save("KEY=ä\nOTHER=1"),
					"src/index.ts": save("export default {}")})
				p, u := build(t, Options{})
				u.Code = nil
				u.Map = nil
				u.Sources = nil
				u.Exports.Classes = nil
				same(t, u.Compat.Date, "2026-01-01")
				same(t, u, &deploy.Upload{Worker: "app", Required: []string{"KEY"},
					Vars: map[string]json.RawMessage{"TEXT": []byte(`"größer"`),
						"DEEP": []byte(`{"z":1,"a":[true,2.5]}`)},
					Bindings: map[string]string{"ROOM": "Room"}, Missing: map[string]string{},
					WorkersDev: plan.WorkersDevDefault,
					CPU:        50 * time.Second, ExportNames: []string{"default"}, Compat: u.Compat,
					Migrations: []plan.Migration{{Tag: "v1", New: []string{"Old"}}, {Tag: "v2",
						Renamed: map[string]string{"Old": "Room"}, Deleted: []string{"X"}}}})
				secrets, err := p.Secrets()
				same(t, []any{secrets, err}, []any{map[string]string{"KEY": "ä"}, nil})
				same(t, p.Warnings, []string(nil))
			})
		}
	}
}

func TestMistakesHaveTheirPlace(t *testing.T) {
	const jsonc, toml = "wrangler.jsonc", "wrangler.toml"
	const start = "name = 'app'\nmain = 'src/index.ts'\n"
	for _, c := range []struct{ file, text, want string }{
		{jsonc, config(`"ä": 1 "b": 2`), "wrangler.jsonc:2:8: this is not JSON"},
		{jsonc, " \n", "wrangler.jsonc:1:1: the file is empty"},
		{jsonc, "[]", "wrangler.jsonc:1:1: the file must be an object"},
		{jsonc, "{\"name\": \"\xe4\"}", "cannot read wrangler.jsonc: it "},
		{jsonc, `{"main": "src/index.ts"}`, `the file needs the key "name"`},
		{jsonc, `{"name": "a b", "main": "x"}`, `:1:2: the name "a b" may have only`},
		{jsonc, `{"name": "a"}`, `needs the key "main"`},
		{jsonc, `{"name": "a", "main": "x.ts"}`, ":1:15: there is no file x.ts"},
		{jsonc, `{"name": "a", "main": "x.py"}`, "Python is not supported by Ringfence"},
		{jsonc, config(`"vars": []`), ":2:1: vars must be an object"},
		{jsonc, config(`"rules": [null, 3]`), ":2:17: rules[1] must be an object"},
		{jsonc, config(`"limits": {"cpu_ms": "5"}`), ":2:12: limits.cpu_ms must be a number"},
		{jsonc, config(`"ratelimits": [{"name": "A", "namespace_id": "1"}]`),
			"needs namespace_id, simple"},
		{jsonc, config(`"ratelimits": [{"name": "A", "namespace_id": "1",
			"simple": {"limit": 1, "period": 5}}]`), "must be 10 or 60"},
		{jsonc, config(`"vars": {"A": 1}, "ai": {"binding": "A"}`), "A is also used at"},
		{jsonc, config(`"assets": {"directory": "dist"}`), "run the project's build"},
		{jsonc, config(`"assets": {"binding": "A"}`), "run the project's build"},
		{jsonc, config(`"assets": {"html_handling": "x"}`), "want one of auto-trailing-slash"},
		{jsonc, config(`"assets": {"run_worker_first": ["api"]}`), "must begin with /"},
		{jsonc, config(`"build": {"command": "exit 3"}`), "`exit 3`: exit status 3"},
		{jsonc, config(`"migrations": [{"tag": "1"}],
			"exports": {"A": {"type": "durable-object"}}`),
			"both exports and migrations"},
		{toml, start + "vars = {", "wrangler.toml:3:"},
		{toml, start + "name = 'b'", "wrangler.toml:3:1: this is not TOML"},
		{toml, start + "vars.N = nan", "wrangler.toml:3:6: vars.N is not a JSON value"},
		{toml, start + "[[migrations]]\ntag = 'a'\n[[migrations]]\n  tag = 2",
			"wrangler.toml:6:3: migrations[1].tag must be a string"},
		{toml, start + "[durable_objects]\nbindings = [\n{ name = 'A', class_name = 1 }]",
			"wrangler.toml:5:15: durable_objects.bindings[0].class_name must be a string"},
		{newFormat, "export default {}", "cloudflare.config.ts is not supported by Ringfence"},
		{redirectFile, `{"configPath": "../../dist/w.json"}`, "dist/w.json does not exist; run"},
	} {
		enter(t, files{c.file: c.text})
		_, _, err := tryBuild(t, Options{})
		says(t, err, c.want)
	}
}

func TestEnvironments(t *testing.T) {
	enter(t, files{"wrangler.jsonc": config(`"vars": {"A": 1}, "limits": {"cpu_ms": 7000},
		"durable_objects": {"bindings": [{"name": "R", "class_name": "R"}]},
		"exports": {"R": {"type": "durable-object"},
			"Q": {"type": "durable-object", "state": "renamed", "renamed_to": "R"}},
		"env": {"test": {"vars": {"B": 2}}, "live": {"name": "own", "limits": {"cpu_ms": 9}}}`)})
	p, u := build(t, Options{Env: "test"})
	same(t, []any{u.Worker, u.CPU, len(u.Bindings)}, []any{"app-test", 7 * time.Second, 0})
	same(t, slices.Collect(maps.Keys(u.Vars)), []string{"B"})
	same(t, u.Declared, map[string]plan.Declared{"R": {State: "created"},
		"Q": {State: "renamed", RenamedTo: "R"}})
	same(t, p.Warnings, []string{
		"wrangler.jsonc:3:3: environments do not inherit durable_objects; add it to env.test"})

	t.Setenv("CLOUDFLARE_ENV", "live")
	_, u = build(t, Options{})
	same(t, []any{u.Worker, u.CPU, len(u.Vars)}, []any{"own", 9 * time.Millisecond, 0})
	_, _, err := tryBuild(t, Options{Env: "tset"})
	says(t, err, `no environment "tset"; set --env to one of test, live`)
}

func TestMissingAndUnknownKeys(t *testing.T) {
	enter(t, files{"public/_headers": "", "wrangler.jsonc": config(`"colour": "red", "shape": [],
		"observability": {"enabled": true}, "d1_databases": [], "assets": {"directory": "public"},
		"kv_namespaces": [{"binding": "KV", "id": "1"}], "browser": {"binding": "WEB"},
		"queues": {"producers": [{"binding": "Q", "queue": "q"}], "consumers": [{"queue": "q"}]},
		"triggers": {"crons": ["* * * * *"]}, "containers": [{"name": "c", "class_name": "C"}],
		"durable_objects": {"bindings": [{"name": "FAR", "class_name": "F", "script_name": "b"},
			{"name": "NEAR", "class_name": "N", "script_name": "app"}]}`)})
	p, u := build(t, Options{})
	same(t, MissingHandlers(program.Exports{Handlers: []string{"email", "scheduled", "tail"}}),
		[]string{"the handler tail"})
	same(t, u.Missing, map[string]string{"WEB": "browser"})
	same(t, u.Bindings, map[string]string{"NEAR": "N"})
	same(t, p.Missing, []string{"the binding WEB (browser)", "containers"})
	same(t, p.Warnings, []string{"wrangler.jsonc:2:1: the key colour has no effect in Ringfence"})
}

func TestOutputOfVite(t *testing.T) {
	enter(t, files{redirectFile: `{"configPath": "..\\..\\dist\\app\\wrangler.json"}`,
		".dev.vars": "A=1", "dist/client/index.html": "<p>",
		"dist/app/index.js":    `export { default } from "assets/a.js"`,
		"dist/app/assets/a.js": "export default { mode: process.env.NODE_ENV }",
		"dist/app/wrangler.json": `{"name": "built", "main": "index.js", "no_bundle": true,
			"topLevelName": "app", "targetEnvironment": "live", "legacy_env": true, "triggers": {},
			"queues": {"producers": [], "consumers": []}, "assets": {"directory": "../client"},
			"rules": [{"type": "ESModule", "globs": ["**/*.js"]}]}`})
	p, u := build(t, Options{Env: "live"})
	secrets, _ := p.Secrets()
	same(t, []any{u.Worker, u.Sources.ReadOnly, len(u.Assets.Files), secrets["A"]},
		[]any{"built", true, 1, "1"})
	same(t, append(p.Warnings, p.Missing...), []string(nil))
	_, _, err := tryBuild(t, Options{Env: "test"})
	says(t, err, `built for the environment "live"`)
	_, u = build(t, Options{Config: "wrangler.jsonc"})
	same(t, u.Worker, "app")
}

func TestSecrets(t *testing.T) {
	type secrets = map[string]string
	for _, c := range []struct {
		files files
		want  secrets
	}{
		{files{".env": "NO=1", ".dev.vars": "# c\nexport A = 1 # c\nB=\"x\\ny#\"\nC='$A\\n'\n" +
			"no assignment\nD=\nE=\"two\nlines\"\nF=a=b"},
			secrets{"A": "1", "B": "x\ny#", "C": `$A\n`, "D": "", "E": "two\nlines", "F": "a=b"}},
		{files{".dev.vars": "A=1\nB=1", ".dev.vars.e": "A=2"}, secrets{"A": "2"}},
		{files{".dev.vars": "", ".env": "A=1"}, secrets{}},
		{files{".env/bin": ""}, secrets{}},
		{files{".env": "A=1\nB=${A}-$C-\\$A-${X:-d}\nL=$L.", ".env.local": "C=3", ".env.e": "A=2"},
			secrets{"A": "2", "B": "2--$A-d", "C": "3", "L": "."}},
		{files{".env": "A=1\nB=2",
			"wrangler.jsonc": config(`"secrets": {"required": ["A", "OF_THE_SHELL", "UNSET"]}`)},
			secrets{"A": "1", "OF_THE_SHELL": "3"}},
	} {
		enter(t, c.files)
		t.Setenv("OF_THE_SHELL", "3")
		p, _ := Read(Options{Env: "e"})
		got, err := p.Secrets()
		same(t, []any{got, err}, []any{c.want, nil})
	}
}

func TestBuildCommand(t *testing.T) {
	enter(t, files{
		"wrangler.jsonc": `{"name": "a", "main": "out.js", "build": {"command": "make-it"}}`,
		"node_modules/.bin/make-it": "#!/bin/sh\necho for $WRANGLER_COMMAND\n" +
			"cp src/index.ts out.js"})
	var out strings.Builder
	p, _ := Read(Options{})
	before := p.CommandState()
	build(t, Options{Dev: true, Output: &out})
	same(t, []any{out.String(), p.CommandState()}, []any{"for dev\n", before})
	write(t, files{"src/more/new.ts": ""})
	if p.CommandState() == before {
		t.Error("a new file in src has not changed the state")
	}
}

func FuzzConfiguration(f *testing.F) {
	f.Add(fullJSON, false)
	f.Add(fullTOML, true)
	f.Add(config(`"unsafe": {"bindings": [{"name": 1}], "x": 2},
		"env": {"e": {"browser": [[3]]}}`), false)
	f.Fuzz(func(t *testing.T, text string, isTOML bool) {
		d, p := &document{text: []byte(text)}, &Project{o: Options{Env: "e"}}
		if isTOML {
			d.parseTOML()
		} else {
			d.parseJSON()
		}
		d.root.table()
		if d.err == nil {
			p.configure(p.environment(d.root))
		}
	})
}
