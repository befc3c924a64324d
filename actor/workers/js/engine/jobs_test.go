package engine

import (
	"fmt"
	"slices"
	"testing"
)

// owned is a VM whose function note records the owner of its caller.
type owned struct {
	*VM
	t     testing.TB
	notes []string
	route Route
}

func newOwned(t testing.TB) *owned {
	o := &owned{t: t, route: Park}
	vm, err := New(Config{Memory: 16 << 20, Route: func(Owner) Route { return o.route },
		V8: findTestEngine(t),
		Funcs: map[string]Func{"note": func(a Args) (any, error) {
			o.notes = append(o.notes, fmt.Sprint(o.now.Instance, " ", a.Any(0)))
			return nil, nil
		}}}, &Module{Name: "main.js", Source: []byte(`
			const { getStores, setStores } = __host, note = () => __host.note(getStores()?.name)
			let shared, resolve, reject
			const renew = () => ({ promise: shared, resolve, reject } = Promise.withResolvers())
			export const run = (code) => void eval(code), unhandled = () => {}`)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(vm.Close)
	o.VM = vm
	return o
}

func (o *owned) step(instance int, code string, want ...string) {
	o.t.Helper()
	o.notes = nil
	o.SetOwner(Owner{instance, 7})
	o.Resume(Owner{instance, 7})
	if err := o.Step(0, "run", code); err != nil || !slices.Equal(o.notes, want) {
		o.t.Errorf("%s: got %q, %v, want %q", code, o.notes, err, want)
	}
}

func TestContinuationsKeepTheirContext(t *testing.T) {
	for name, code := range map[string]string{
		"then":      `shared.then(note, note)`,
		"finally":   `shared.finally(note)`,
		"all":       `Promise.all([shared, 1]).finally(note)`,
		"await":     `(async () => { try { await 0; await shared } finally { note() } })()`,
		"frozen":    `Object.freeze((async () => { try { await shared } finally { note() } })())`,
		"thenable":  `(async () => { await shared.catch(() => {}); await { then: note } })()`,
		"returned":  `shared.catch(() => {}).then(async () => ({ then: note }))`,
		"generator": `(async function* () { try { await shared } finally { note() } })().next()`,
		"a generator's cleanup": `const g = (async function* () {
				try { yield } finally { try { await shared } finally { note() } } })()
			g.next(); g.return()`,
		"for await": `(async () => {
			try { for await (const _ of [shared]); } finally { note() } })()`,
		"subclass": `class P extends Promise {
				constructor(f) { super((a, b) => f((v) => a(v), b)) } }
			new P((a, b) => { resolve = a; reject = b }).then(note, note)`,
	} {
		t.Run(name, func(t *testing.T) {
			o := newOwned(t)
			for _, settle := range []string{"resolve()", "reject()"} {
				o.step(1<<40, `renew(); setStores({ name: "mine" });`+code+`; setStores()`)
				o.step(2, `setStores({ name: "other" });`+settle)
				if err := o.Collect(); err != nil {
					t.Fatal(err)
				}
				o.step(1<<40, "note()", "1099511627776 <nil>", "1099511627776 mine")
			}
		})
	}
}

func TestJobsKeepTheirOrderAndStores(t *testing.T) {
	newOwned(t).step(1, `
		setStores({ name: "a" }); Promise.resolve({ then: note })
		setStores({ name: "b" }); Promise.resolve().then(note).then(note)
		setStores(); __host.note(Reflect.ownKeys((async () => { await 0; note() })()).length)`,
		"1 0", "1 a", "1 b", "1 <nil>", "1 b")
}

func TestCombinatorsCallAReplacedResolve(t *testing.T) {
	newOwned(t).step(1, `const { resolve } = Promise
		Promise.resolve = function (name) { __host.note(name); return resolve.call(this) }
		for (const name of ["all", "allSettled", "any", "race"]) Promise[name]([name])`,
		"1 all", "1 allSettled", "1 any", "1 race")
}

func TestContinuationsWithoutAnOwner(t *testing.T) {
	const wait = `renew(); (async () => { await shared; note(); await 0; note() })()`
	o := newOwned(t)
	o.step(0, wait)
	o.step(2, "resolve()", "2 <nil>", "2 <nil>")

	o.step(1, wait)
	o.step(2, "resolve()")
	o.Abandon(1)
	o.step(2, "", "-1 <nil>", "-1 <nil>")

	o.route = Orphan
	o.step(1, `renew(); (async () => { for (;;) await shared })()`)
	o.step(2, "shared.then(note); resolve()", "2 <nil>")
}

func TestContextsAreFreed(t *testing.T) {
	o := newOwned(t)
	for range 40 { // together, the stores would pass the limit of memory
		o.step(1, `renew(); const s = { name: "a", big: new ArrayBuffer(1 << 20) }
			setStores(s); s.cycle = new Promise(() => {}).then(note); shared.then(note)`)
		o.step(2, "resolve()")
		o.step(1, "", "1 a")
	}
}
