package js_test

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/evanw/esbuild/pkg/api"

	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var casesWorkerd = flag.String("cases.workerd", "",
	"the path of workerd, with which TestCasesMatchWorkerd records its transcripts anew")

// TestCasesMatchWorkerd runs the cases for values, console, crypto and process in testdata/cases.
func TestCasesMatchWorkerd(t *testing.T) {
	slowtest.Only(t)
	built := api.Build(api.BuildOptions{EntryPoints: []string{"testdata/cases/worker.js"},
		Bundle: true, Format: api.FormatESModule, External: []string{"node:*", "cloudflare:*"}})
	if len(built.Errors) > 0 {
		t.Fatal(built.Errors[0].Text, built.Errors[0].Location)
	}
	code := built.OutputFiles[0].Contents
	for _, file := range []string{"values", "console", "crypto", "vectors", "node", "ciphers",
		"zlib"} {
		t.Run(file, func(t *testing.T) {
			transcript := "testdata/cases/" + file + ".txt"
			if *casesWorkerd != "" {
				recordCases(t, code, file, transcript)
			}
			b, err := os.ReadFile(transcript)
			if err != nil {
				t.Fatal(err)
			}
			got := strings.Split(runCases(t, code, file), "\n")
			want := strings.Split(string(b), "\n")
			if len(got) != len(want) {
				t.Fatalf("got %d lines, want %d:\n%s", len(got), len(want), strings.Join(got, "\n"))
			}
			for i := range got {
				if got[i] != want[i] {
					t.Errorf("\n got %s\nwant %s", got[i], want[i])
				}
			}
		})
	}
}

func runCases(t *testing.T, code []byte, file string) (text string) {
	source, printed := new(jstest.Source), new(printer)
	source.Program.Store(&program.Program{Worker: "cases", Code: code,
		Vars:     map[string]json.RawMessage{"J": []byte(`{"a": 1}`)},
		Secrets:  map[string]string{"TEXT": "hi"},
		Bindings: map[string]string{"NS": "Cases"},
		Classes:  map[string]program.Class{"Cases": {Export: "Cases", Secret: []byte("secret")}}})
	rt := js.New(js.Config{Source: source})
	t.Cleanup(rt.Close)
	world := actortest.New[any](t, rt.Class(), "unused", actortest.Logger(slog.New(printed)))
	if err := world.Object("Cases", "cases").Call(t.Context(), "run", file, &text); err != nil {
		t.Fatal(err)
	}
	if file == "console" {
		return printed.String()
	}
	return text
}

// printer keeps the messages of a log as they are.
type printer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (p *printer) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelInfo }
func (p *printer) WithAttrs([]slog.Attr) slog.Handler           { return p }
func (p *printer) WithGroup(string) slog.Handler                { return p }

func (p *printer) Handle(_ context.Context, r slog.Record) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.text.WriteString(r.Message + "\n")
	return nil
}

func (p *printer) String() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.text.String()
}

const casesConfig = `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (services = [
  (name = "internet", network = (allow = [])),
  (name = "main", worker = (
    modules = [(name = "worker.js", esModule = embed "worker.js")],
    compatibilityDate = "2026-06-01", compatibilityFlags = ["nodejs_compat"],
    bindings = [(name = "NS", durableObjectNamespace = "Cases"), (name = "FILE", text = %q),
      (name = "TEXT", text = "hi"), (name = "J", json = "{\"a\":1}")],
    durableObjectNamespaces = [(className = "Cases", uniqueKey = "cases", enableSql = true)],
    durableObjectStorage = (inMemory = void)))]);`

func recordCases(t *testing.T, code []byte, file, transcript string) {
	write := func(name string, b []byte) {
		if err := os.WriteFile(name, b, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	write(filepath.Join(dir, "worker.js"), code)
	write(filepath.Join(dir, "config"), fmt.Appendf(nil, casesConfig, file))
	cmd := exec.CommandContext(t.Context(), *casesWorkerd, "test", filepath.Join(dir, "config"))
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	lines := slices.DeleteFunc(slices.Collect(strings.Lines(string(out))),
		func(line string) bool { return strings.HasPrefix(line, "workerd/") })
	write(transcript, []byte(strings.Join(lines, "")))
}
