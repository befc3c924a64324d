package gen

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestFlows(t *testing.T) {
	slowtest.Only(t)
	file := func(body string) string {
		return "package p\n\nimport \"github.com/ringfence/ringfence/actor/flow\"\n\n" +
			"type Sale struct{ Cents int }\n\nfunc settle(*flow.Flow, Sale) error { return nil " +
			"}\n" + body
	}
	const start = "Start(ctx context.Context, arg Sale, opts ...actor.CallOption) error"
	const quote = "func quote(*flow.Flow, int) ([]Sale, error) { return nil, nil }\n"
	const await = "Await(ctx context.Context) ([]Sale, error)"
	cases := map[string]struct{ src, stub, err string }{
		"plain": {src: `var C = flow.Define("C", 1, settle)`, stub: start},
		"status": {src: `var C = flow.Define[Sale]("C", 1, settle)`,
			stub: "Status(ctx context.Context, opts ...actor.CallOption) (flow.Status, error)"},
		"usesstub": {src: `var C = flow.Define("C", 1, func(*flow.Flow, Sale) error { return CRef{} })`,
			stub: start},
		"newest": {src: `var Old = flow.Define("C", 1, func(*flow.Flow, int) error { return nil })
			var C = flow.Define("C", 2, settle)`, stub: start},
		"unexported": {src: `type sale int
			var C = flow.Define("C", 1, func(*flow.Flow, sale) error { return nil })`,
			err: "flow C takes a p.sale: other packages cannot name sale"},
		"variable": {src: `var n = "C"
			var C = flow.Define(n, 1, settle)`, err: "passed to flow.Define is not a constant"},
		"unknown": {src: `var C = flow.Define("C", 1, missing)`, err: "argument of flow C"},
		"noresult": {src: `var C = flow.Define("C", 1, settle)`,
			stub: "Await(ctx context.Context) error"},
		"result": {src: quote + `var C = flow.Define("C", 1, flow.WithResult(quote))`, stub: await},
		"resultvariable": {src: quote + `var fn = (flow.WithResult[int, []Sale](quote))
			func define() { g := fn; _ = flow.Define("C", 1, g) }`, stub: await},
		"resultunexported": {src: `type ctx int
			var C = flow.Define("C", 1, flow.WithResult(func(*flow.Flow, int) (ctx, error) {
				return 0, nil
			}))`, stub: "Await(ctx_ context.Context) (ctx, error)"},
		"resultlocal": {src: `func define() {
				type local int
				flow.Define("C", 1, flow.WithResult(func(*flow.Flow, int) (local, error) {
					return 0, nil
				}))
			}`, stub: "Await(ctx context.Context) error"},
		"ownawait": {src: quote + `var C = flow.Define("C", 1, flow.WithResult(quote))
			func (CRef) Await() {}`, stub: "Status(ctx"},
	}
	files := map[string]string{}
	for name, c := range cases {
		files[name+"/a.go"] = file(c.src)
	}
	dir, list := newModule(t, files), fewLists()
	for name, c := range cases {
		_, err := run(t.Context(), list, Options{Dir: filepath.Join(dir, name)})
		stub, _ := os.ReadFile(filepath.Join(dir, name, "c_ref.go"))
		if (err != nil) != (c.err != "") || err != nil && !strings.Contains(err.Error(), c.err) ||
			!strings.Contains(string(stub), c.stub) || strings.Contains(string(stub), "Wake") {
			t.Errorf("%s: %v; want %q and %q in\n%s", name, err, c.err, c.stub, stub)
		}
		if name == "ownawait" && strings.Contains(string(stub), ") Await(") {
			t.Errorf("the stub declares the package's own method again:\n%s", stub)
		}
	}
	// A flow has no type of its own, so --type does not choose it by its argument.
	if _, err := run(t.Context(), list, Options{Dir: filepath.Join(dir, "plain"),
		Types: []string{"Sale"}}); err != nil {
		t.Error(err)
	} else if _, err := os.Stat(filepath.Join(dir, "plain", "sale_ref.go")); err != nil {
		t.Error(err)
	}
}
