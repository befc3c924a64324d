package runcheck

import "testing"

func TestOnlyChangedNamesMakeARunSuspect(t *testing.T) {
	const helper = `function run(name, f) { return step.do(name, f) }; `
	for _, c := range []struct {
		before, after, label string
		hasLost, mayRepeat   bool
	}{
		{`s.do("a", f)`, `s.do("b", f)`, "a", true, true},
		{`s.do("a", f); s.do("b", f)`, `s.do("a", f); s.do("c", f)`, "a", true, false},
		{`s.do("a", f); log("a")`, `s.do("b", f); log("a")`, "a", true, true},
		{`x ? s.do("a", f) : s.do("a", g)`, `x ? s.do("b", f) : s.do("a", g)`, "a", true, true},
		{`s.do("a", f)`, `s.do("a", g); s.do("a", f)`, "a", false, true},
		{`s.do("a", f)`, `s.do("a" + id, f)`, "a", true, true},
		{`s.do("a " + id, f)`, `s.do("b " + id, f)`, "a 1", true, true},
		{"s.do(`a1 ${id}`, f)", "s.do(`a2 ${id}`, f)", "a1 1", true, true},
		{"s.do(`a ${o.id}`, f)", "s.do(`a ${o.sku}`, f)", "a 1", true, true},
		{`s.do(key(id, "a"), f)`, `s.do(key(id, "b"), f)`, "1a", true, true},
		{`var PAY = "a"; s.do(PAY, f)`, `var PAY = "b"; s.do(PAY, f)`, "a", true, true},
		{`var S = { pay: "a" }; s.do(S.pay, f)`, `var S = { pay: "b" }; s.do(S.pay, f)`, "a", true,
			true},
		{helper + `run("a", async () => 1)`, helper + `run("b", async () => 1)`, "a", true, true},
		{helper + `["a"].map(run)`, helper + `["b"].map(run)`, "a", false, true},

		{`s.do("a", f); log("a")`, `s.do("a", g); log("b")`, "a", false, false},
		{`s.do("a", f)`, `s.do("new", f); s.do("a", f)`, "a", false, false},
		{`s.do("a", f)`, "s.do(\n  'a' /* A */,\n  { retries }, f)", "a", false, false},
		{`s.do("a", f)`, `var PAY = "a"; s.do(PAY, f)`, "a", false, false},
		{"s.do(`a ${item}`, f)", "s.do(`a ${item2}`, f)", "a 1", false, false},
		{`s.do("a " + e, f)`, `t.do("a "+n,f)`, "a 1", false, false},
		{`s.do("a", f); stream.do(log)`, `s.do("a", f)`, "a", false, false},
		{helper + `get("/a", async () => 1)`, helper + `get("/b", async () => 1)`, "a", false, false},
	} {
		got := compareNames(c.before, c.after)
		if got.hasLost() != c.hasLost || got.mayRepeat(c.label) != c.mayRepeat {
			t.Errorf("from %s to %s: hasLost is %t, and mayRepeat(%q) is %t", c.before, c.after,
				got.hasLost(), c.label, got.mayRepeat(c.label))
		}
	}
}

func FuzzEqualBundlesMakeNoRunSuspect(f *testing.F) {
	f.Add("var A = \"a\"; s.do(A, f); s.do(`a${b}`, f); s.do(', f); s.do(`,", "a")
	f.Fuzz(func(t *testing.T, code, label string) {
		if c := compareNames(code, code); c.hasLost() || c.mayRepeat(label) {
			t.Error("the bundle differs from itself")
		}
	})
}
