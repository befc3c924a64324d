package engine

import (
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"
)

// operators has the four comparisons in both orders, as code that is compiled before any BigInt.
const operators = `globalThis.all = (a, b) =>
	[a < b, a <= b, a > b, a >= b, b > a, b >= a, b < a, b <= a].map(Number).join("")`

func mustRun(t *testing.T, vm *VM, code string) any {
	t.Helper()
	got, err := vm.Call("run", code)
	if err != nil {
		t.Fatalf("%s: %v", code, err)
	}
	return got
}

func randomPair(r *rand.Rand) (*big.Int, float64) {
	n := big.NewInt(r.Int64() >> r.IntN(64))
	n.Lsh(n, uint(r.IntN(2)*r.IntN(1100)))
	if r.IntN(4) > 0 {
		n.Neg(n)
	}

	f, _ := n.Float64()
	switch r.IntN(5) {
	case 0:
		f = math.Nextafter(f, r.NormFloat64()*math.MaxFloat64)
	case 1:
		f += float64(r.IntN(9)-4) / 4
	case 2:
		f = math.Ldexp(r.Float64()-0.8, r.IntN(80)-10)
	case 3:
		edges := []float64{math.Inf(-1), -5e-324, math.Copysign(0, -1), -1 << 31, -math.MaxFloat64}
		f = edges[r.IntN(len(edges))]
	}
	return n.Add(n, big.NewInt(r.Int64N(3)-1)), f
}

func TestBigIntsCompareExactlyWithNumbers(t *testing.T) {
	vm, _ := newVM(t)
	mustRun(t, vm, operators)

	r := rand.New(rand.NewPCG(1, 2))
	forms := []string{`all(%vn, %v)`, `all(BigInt("%v"), new Number(%v))`,
		`all({ valueOf: () => %vn }, { [Symbol.toPrimitive]: () => %v })`}
	for i := range 6000 {
		n, f := randomPair(r)
		want := [...]string{"11001100", "01010101", "00110011"}[1+
			new(big.Float).SetInt(n).Cmp(big.NewFloat(f))]
		code := strings.Replace(fmt.Sprintf(forms[i%len(forms)], n, f), "Inf", "Infinity", 1)
		if got := mustRun(t, vm, code); got != want {
			t.Fatalf("%s: got %v, want %s", code, got, want)
		}
	}
}

func TestEverySourceOfBigIntsIsNoticed(t *testing.T) {
	const bytes = `new Uint8Array(8).fill(255).buffer`
	for _, source := range []string{`eval("-1n")`, `eval("-10000000000n")`, `BigInt(-1)`,
		`BigInt.asIntN(8, "-1")`, `-BigInt.asUintN(8, true)`, `new BigInt64Array(` + bytes + `)[0]`,
		`-BigUint64Array.of("1")[0]`, `new DataView(` + bytes + `).getBigInt64(0)`,
		`-new DataView(` + bytes + `).getBigUint64(0)`} {
		vm, _ := newVM(t)
		mustRun(t, vm, `globalThis.suspended = (function* () { return (yield) < -0.5 })()
			suspended.next()`)
		got := mustRun(t, vm, `const n = `+source+`
			String([n < -0.5, suspended.next(n).value, Function("n", "return n > -1e30")(n)])`)
		if got != "true,true,true" {
			t.Errorf("%s: got %v", source, got)
		}
	}
}

func TestCompiledModulesCompareBigInts(t *testing.T) {
	m := &Module{Name: "m.js", Source: []byte(`__host.note(String([-5n < -0.5, -5n < -5e9]))`)}
	for range 2 {
		vm, notes := newVM(t)
		if _, err := vm.Import(0, m, "names"); err != nil || fmt.Sprint(*notes) != "[true,false]" {
			t.Errorf("got %v, %v", *notes, err)
		}
	}
}

func TestComparisonsKeepTheirMeaning(t *testing.T) {
	padding := strings.Repeat("n += +(a < b);", 4000)
	cases := map[string]string{
		`[all("a", "b"), all("10", 9), all(NaN, 1), all(null, 0), all(undefined, 0),
			all(new Date(1), new Date(2)),
		]`: "11001100,00110011,00000000,01010101,00000000,11001100",
		`[all(-1, 2), all(2, 2), all(3, 2)]`: "11001100,01010101,00110011",
		`const seen = [], v = (n) => ({ valueOf() { return seen.push(n) } })
			v(1) < v(2); v(3) >= v(4); seen`: "1,2,3,4",
		`try { const s = Symbol(); s < s } catch (e) { e.name }`:                  "TypeError",
		`try { const o = { valueOf() { throw "no" } }; 1.5 < o } catch (e) { e }`: "no",

		`const f = (a, b) => a < b; f`: "(a, b) => a < b",

		`let n = 0, a = 1, b = 2; for (let i = 0; i < b; i++) {` + padding + `}; n`:  "8000",
		`Function("o", "with (o) { return a < b ? c : a }")({ a: 1, b: 2, c: "c" })`: "c",
		`let s = "", m = 3; for (let i = 0; i < m; i++) {
			try { if (i >= m - 1) throw i; continue } catch (e) { s += "c" }
			finally { s += i < m } }
			s`: "truetruectrue",
		"let a = 1\nif (a < a || a <= a)\n\n />:(\\d+):/.exec(new Error().stack)[1]": "4",
	}
	for _, first := range []string{"", "1n"} {
		vm, _ := newVM(t)
		mustRun(t, vm, operators+";"+first)
		for code, want := range cases {
			if got := mustRun(t, vm, fmt.Sprintf("String(eval(%q))", code)); got != want {
				t.Errorf("%.200s after %q: got %v, want %s", code, first, got, want)
			}
		}
	}
}

func TestBigIntsCompareWithOtherValues(t *testing.T) {
	vm, _ := newVM(t)
	got := mustRun(t, vm, operators+`; String([all(-5n, "-6"), all(-5n, "-0.5"), all(-5n, NaN),
		all(-5n, true), all(-5n, new Date(-1e12)), all(-5n, -6n), -5n < (all ? -0.5 : 1),
		-5n < { length: -0.5 }.length, -5n < [].length])`)
	if got != "00110011,00000000,00000000,11001100,00110011,00110011,true,true,true" {
		t.Errorf("got %v", got)
	}
}

// The runtime's own modules get no detours, so they show what the engine does.
func TestEngineStillNeedsTheDetour(t *testing.T) {
	needQuickJS(t)
	vm, err := New(Config{Memory: 16 << 20},
		&Module{Name: "own:main.js", Source: []byte(`export const run = () => -5n < -0.5`)})
	if err != nil {
		t.Fatal(err)
	}
	defer vm.Close()

	if mustRun(t, vm, "") == true {
		t.Error("QuickJS now compares negative BigInts correctly; delete patch_compare.go")
	}
}
