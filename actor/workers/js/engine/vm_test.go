package engine

import (
	"errors"
	"math"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js/internal/v8"
)

var (
	testLibrary = &Module{Name: "library.js", Source: []byte(`export const twice = (n) => 2 * n`)}
	testMain    = &Module{Name: "main.js", Source: []byte(`
import { twice } from "library.js"
export const failure = (text) => new RangeError(text)
export const unhandled = (promise, reason) => __host.note("unhandled " + reason),
	handledLate = () => {}
export const echo = (v) => __host.echo(v)
export const run = (code) => eval(code)
export const names = (namespace) => Object.keys(namespace)
`)}
)

// findTestEngine returns nil for QuickJS. With RINGFENCE_TEST_ENGINE=v8, the tests run on V8.
func findTestEngine(t testing.TB) *v8.Node {
	t.Helper()
	if os.Getenv("RINGFENCE_TEST_ENGINE") != "v8" {
		return nil
	}
	n, err := v8.Find("")
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func needQuickJS(t testing.TB) {
	t.Helper()
	if findTestEngine(t) != nil {
		t.Skip("it tests the binding of QuickJS")
	}
}

func newVM(t *testing.T) (vm *VM, notes *[]string) {
	t.Helper()
	notes = new([]string)
	vm, err := New(Config{Memory: 16 << 20, V8: findTestEngine(t),
		Failure: func(err error) []any { return []any{err.Error()} },
		Module: func(_, name string) *Module {
			return map[string]*Module{"library.js": testLibrary}[name]
		},
		PlainFuncs: map[string]Func{"read": func(Args) (any, error) { return true, nil }},
		Funcs: map[string]Func{
			"echo": func(a Args) (any, error) { return a.Any(0), nil },
			"fail": func(a Args) (any, error) { return nil, errors.New(a.Text(0)) },
			"note": func(a Args) (any, error) {
				*notes = append(*notes, a.Text(0))
				return nil,
					nil
			},
			"nest": func(a Args) (any, error) { return vm.Call("run", a.Text(0)) },
		}}, testMain)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(vm.Close)
	return vm, notes
}

func TestValuesCross(t *testing.T) {
	vm, _ := newVM(t)
	want := []any{nil, true, false, 7.0, -0.5, float64(1 << 40), "", "a\x00ü😀", "\xed\xa0\x80",
		[]byte{}, []byte{0, 255}, []any{[]any{}}}
	if got, err := vm.Call("echo", want); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %#v, %v", got, err)
	}
	if got, _ := vm.Call("echo", math.Copysign(0, -1)); !math.Signbit(got.(float64)) {
		t.Error("-0 has lost its sign")
	}
	for code, want := range map[string]any{
		`twice(4)`:                              8.0,
		`new Uint8Array([1, 2, 3]).subarray(1)`: []byte{2, 3},
		`try { __host.fail("no") } catch (e) { String(e) }`:   "RangeError: no",
		`__host.nest("twice(1)")`:                             2.0,
		`try { (function f() { f() })() } catch (e) { "ok" }`: "ok",
		`try { JSON.parse("[".repeat(1e6)) } catch { "ok" }`:  "ok",
	} {
		if got, err := vm.Call("run", code); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %#v, %v", code, got, err)
		}
	}
}

// The heap has each of these texts once, but whoever encodes the value would repeat it.
func TestRepeatedTextInPlainDataCounts(t *testing.T) {
	needQuickJS(t)
	for _, item := range []string{"text", "({ [text]: 1 })"} {
		vm, _ := newVM(t)
		_, err := vm.Call("run", `const text = "n".repeat(8000)
			__host.read(Array.from({ length: 10000 }, () => `+item+`))`)
		if !errors.Is(err, ErrMemory) {
			t.Errorf("%s: got %v", item, err)
		}
	}
}

func TestOnlyUnhandledRejectionsAreReported(t *testing.T) {
	vm, notes := newVM(t)
	err := vm.Step(0, "run", `Promise.reject(1).catch(() => {}); Promise.reject(2)
		const late = Promise.reject(3); Promise.resolve().then(() => late.catch(() => {}))`)
	if err != nil || !reflect.DeepEqual(*notes, []string{"unhandled 2"}) {
		t.Errorf("got %q, %v", *notes, err)
	}
}

func TestLimitsBreakOnlyTheirVM(t *testing.T) {
	other, _ := newVM(t)
	for code, want := range map[string]error{
		`for (;;) try { for (;;); } catch {}`:                  ErrTime,
		`(function f() { Promise.resolve().then(f) })()`:       ErrTime,
		`/(a+)+b/.test("a".repeat(99))`:                        ErrTime,
		`try { __host.nest("for (;;);") } catch {}`:            ErrTime,
		`const a = []; for (;;) a.push(new ArrayBuffer(1e6))`:  ErrMemory,
		`try { globalThis.a = new ArrayBuffer(1e8) } catch {}`: ErrMemory,
	} {
		vm, _ := newVM(t)
		limit := time.Millisecond
		if want == ErrMemory {
			limit = 0
		}
		if err := vm.Step(limit, "run", code); !errors.Is(err, want) {
			t.Errorf("%s: %v", code, err)
		}
		if _, err := vm.Call("echo", 1); !errors.Is(err, want) {
			t.Errorf("after %s: %v", code, err)
		}
	}
	// Three quarters of the memory are in use, and cycles of garbage many times the rest.
	err := other.Step(0, "run", `globalThis.kept = Array.from({ length: 12 }, () => new ArrayBuffer(1e6))
		for (let i = 0; i < 1000; i++) { const o = { b: new ArrayBuffer(5e4) }; o.self = o }`)
	if err != nil {
		t.Error(err)
	}
}

func TestImport(t *testing.T) {
	for source, want := range map[string]string{
		`export const a = await 1; export { twice } from "library.js"`: "",
		`import "nothing"`:            `No such module "nothing".`,
		`await new Promise(() => {})`: "never ends",
		`throw new TypeError("x")`:    "TypeError: x",
		`let 1`:                       "SyntaxError",
	} {
		m := &Module{Name: "worker.js", Source: []byte(source)}
		for range 2 { // the second VM takes the compiled form
			vm, _ := newVM(t)
			got, err := vm.Import(0, m, "names")
			if want == "" && !reflect.DeepEqual(got, []any{"a", "twice"}) ||
				want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
				t.Errorf("%s: got %v, %v", source, got, err)
			}
		}
	}
}

// TestCopiesAreBounded: one string that occurs many times is small in the engine, but not in Go.
func TestCopiesAreBounded(t *testing.T) {
	vm, _ := newVM(t)
	_, err := vm.Call("run", `__host.note(Array(100).fill("x".repeat(1 << 20)))`)
	if !errors.Is(err, ErrMemory) {
		t.Errorf("got %v", err)
	}
}

// toJS writes arrays and texts into the heap itself, so they must behave as the engine's own do.
func TestListsFromGoAreOrdinaryArrays(t *testing.T) {
	vm, _ := newVM(t)
	for code, want := range map[string]string{
		`a = echo([]); a.push(1)`:                           `[1,[1]]`,
		`a = echo([1, [2]]); a.push(3); a[1].push(4)`:       `[3,[1,[2,4],3]]`,
		`a = echo([1, 2, 3]); a.length = 1`:                 `[1,[1]]`,
		`a = echo([1, 2, 3]); delete a[1]`:                  `[3,[1,null,3]]`,
		`a = echo(["", "a", "é", "a€"]); a[1] += a[2]`:      `[4,["","aé","é","a€"]]`,
		`a = echo(["0", "length"]); a = a.map((k) => a[k])`: `[2,["0",2]]`,
	} {
		got, err := vm.Call("run", "let a; "+code+"; JSON.stringify([a.length, a])")
		if got != want || err != nil {
			t.Errorf("%s: got %v, %v; want %s", code, got, err, want)
		}
	}
}
