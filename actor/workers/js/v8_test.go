package js_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/js/internal/v8"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// With RINGFENCE_TEST_ENGINE=v8, all tests of this package run on V8. This file has those that
// concern only V8, or compare the engines.

// nameFrame returns how a stack names a method.
func nameFrame(class, method string) string {
	if js.OnV8 {
		return class + "." + method
	}
	return method
}

func newV8Program(t *testing.T, code string) *program.Program {
	t.Helper()
	slowtest.Step(t, "v8")
	if _, err := v8.Find(""); err != nil {
		t.Skip(err)
	}
	p := jstest.NewProgram(code)
	p.Engine = program.V8
	return p
}

func newV8Pad(t *testing.T, cfg js.Config) pad {
	t.Helper()
	cfg.Isolates = 1
	return pad{jstest.NewWith(t, cfg, newV8Program(t, scratchpad)), t}
}

// compareEngines runs each case of a file of testdata/engines on both engines.
func compareEngines(t *testing.T, file string) {
	t.Helper()
	code, err := os.ReadFile(filepath.Join("testdata/engines", file))
	if err != nil {
		t.Fatal(err)
	}
	var lines [2][]string
	for i, engine := range []program.Engine{program.QuickJS, program.V8} {
		p := newV8Program(t, string(code))
		p.Engine = engine
		err := jstest.NewWith(t, js.Config{}, p).Ref("Test/a").Call(t.Context(), "run", nil,
			&lines[i])
		if err != nil {
			t.Fatal(err)
		}
	}
	if len(lines[0]) == 0 || len(lines[0]) != len(lines[1]) {
		t.Fatalf("got %d and %d lines", len(lines[0]), len(lines[1]))
	}
	for i, want := range lines[0] {
		if got := lines[1][i]; got != want {
			t.Errorf("\nQuickJS %s\n     V8 %s", want, got)
		}
	}
}

func TestV8AnswersAsGoDoes(t *testing.T) { compareEngines(t, "twins.js") }

func TestV8RunsJobsInTheStandardsOrder(t *testing.T) { compareEngines(t, "order.js") }

func TestV8ReachesNothingOfNode(t *testing.T) {
	code, err := os.ReadFile("testdata/engines/confined.js")
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("KEY_OF_THE_NODE", "secret")
	w := jstest.NewWith(t, js.Config{}, newV8Program(t, string(code)))
	if got := w.Call("Test/a", "run", nil); got != "[]" {
		t.Errorf("the code has reached %s", got)
	}
}

func TestV8NeedsAFitNode(t *testing.T) {
	dir := t.TempDir()
	for name, script := range map[string]string{"old": "echo v22.1.0 $0", "other": "echo hello",
		"unfit": `test "$1" = --print && echo v99.0.0 $0 || { echo bad option >&2; exit 9; }`} {
		err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+script), 0o755)
		if err != nil {
			t.Fatal(err)
		}
	}
	p := jstest.NewProgram("export default {}")
	p.Engine = program.V8
	for name, want := range map[string]string{"old": "is Node.js v22.1.0", "other": "not Node.js",
		"unfit": "bad option", "missing": "no such file"} {
		rt := js.New(js.Config{NodeJS: filepath.Join(dir, name)})
		_, err := rt.Load(t.Context(), p)
		rt.Close()
		if !errors.Is(err, v8.ErrUnavailable) || !strings.Contains(err.Error(), want) ||
			!strings.Contains(err.Error(), "install Node.js 24.16") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestV8StartsOnceNodeIsInstalled(t *testing.T) {
	p, path := newV8Program(t, "export default {}"), filepath.Join(t.TempDir(), "node")
	rt := js.New(js.Config{NodeJS: path})
	defer rt.Close()
	if _, err := rt.Load(t.Context(), p); err == nil {
		t.Fatal("it has loaded without Node.js")
	}
	n, _ := v8.Find("")
	err := os.Symlink(n.Path, path)
	if err == nil {
		_, err = rt.Load(t.Context(), p)
	}
	if err != nil {
		t.Error(err)
	}
}

func TestV8ChargesAndClosesItsChildren(t *testing.T) {
	if js.OnV8 {
		t.Skip("the other tests' children are free of charge")
	}
	synctest.Test(t, func(t *testing.T) {
		p := newV8Pad(t, js.Config{})
		p.want(`return 1`, "1")
		if n := p.Runtime.Memory().Bytes["isolates"]; n < 16<<20 {
			t.Errorf("a child is charged %d bytes", n)
		}
		time.Sleep(7 * time.Minute) // virtual
		synctest.Wait()
		if n := p.Runtime.Memory().Bytes["isolates"]; n != 0 || p.Runtime.Isolates().Open != 0 {
			t.Errorf("an idle child is charged %d bytes", n)
		}
		p.want(`return 2`, "2")
	})
}

// wasm is a module that exports its memory as m, the function g that grows it by some pages, and
// the endless loop l.
const wasm = "\x00asm\x01\x00\x00\x00" +
	"\x01\x09\x02\x60\x01\x7f\x01\x7f\x60\x00\x00" + "\x03\x03\x02\x00\x01" +
	"\x05\x03\x01\x00\x01" +
	"\x07\x0d\x03\x01m\x02\x00\x01g\x00\x00\x01l\x00\x01" +
	"\x0a\x10\x02\x06\x00\x20\x00\x40\x00\x0b\x07\x00\x03\x40\x0c\x00\x0b\x0b"

func TestV8KeepsWebAssemblyToTheLimits(t *testing.T) {
	slowtest.Only(t)
	p := newV8Program(t, `import { DurableObject } from "cloudflare:workers"
		import module from "wasm:a"
		export class Test extends DurableObject {
		  wasm = new WebAssembly.Instance(module).exports
		  grow(mib) { this.wasm.g(16 * mib); return this.wasm.m.buffer.byteLength >> 20 }
		  loop() { this.wasm.l() }
		  async many() {
		    const { default: late } = await import("wasm:a")
		    for (let i = 0; i < 200; i++) (await WebAssembly.instantiate(late)).exports.g(16 * 4)
		  }
		}`)
	p.Wasm, p.CPU = map[string][]byte{"wasm:a": []byte(wasm)}, 3*time.Second
	w := jstest.NewWith(t, js.Config{Memory: 64 << 20}, p)
	for _, c := range []struct {
		method string
		mib    int
		want   string
	}{{"many", 0, "null"}, {"grow", 50, "50"}, {"grow", 20, "memory limit"}, {"grow", 1, "1"},
		{"loop", 0, "CPU time limit"}, {"grow", 2, "2"}} {
		if got := w.Call("Test/a", c.method, c.mib); got != c.want &&
			!(strings.HasPrefix(got, "error") && strings.Contains(c.want, " ") &&
				strings.Contains(got, c.want)) {
			t.Errorf("%s(%d): got %s, want %s", c.method, c.mib, got, c.want)
		}
	}
}

// The thenable's continuation runs in the step of the other object, where it must have no effect.
func TestV8KeepsTheGatesWithoutAGuard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newV8Pad(t, js.Config{})
		p.want(`globalThis.sent = (async () => {
			  await { then(resolve) { globalThis.go = resolve } }
			  return env.Pad.getByName("c").add(1)
			})().catch((e) => e.message)`, "null")
		got := p.Call("Pad/b", "run", `go(); return [await sent,
			await env.Pad.getByName("c").add(0)]`)
		if !strings.HasPrefix(got, `["Cannot perform I/O`) || !strings.HasSuffix(got, ",0]") {
			t.Error(got)
		}
	})
}
