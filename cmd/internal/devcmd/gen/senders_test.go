package gen

import (
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/cmd/internal/devcmd/gen/internal/billing"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/client"
)

var _ actor.Finder = (*client.Client)(nil)

var billingOptions = Options{Dir: "internal/billing", Out: "internal/billing/refs.go"}

func TestSendersReachTheirMethods(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := actortest.New[any](t, billing.CustomerClass, "ann", actortest.With(billing.InvoiceClass))
		ctx, ann := t.Context(), billing.NewCustomerRef(o, "ann")
		if err := ann.Subscribe(ctx, 1200); err != nil {
			t.Fatal(err)
		}
		o.Advance(32 * 24 * time.Hour)
		var month string
		if err := o.Stored()["month"].Decode(&month); err != nil || month != "2000-02" {
			t.Errorf("the reply has the tag %q: %v", month, err)
		}
		if total, err := ann.Charge(ctx, 0); total != 1100 || err != nil {
			t.Errorf("ann owes %d: %v", total, err)
		}
		if s, err := billing.NewInvoiceRef(o, "ann/2000-02").Status(ctx); s.State != "done" {
			t.Errorf("%+v, %v", s, err)
		}
		if err := billing.NewInvoiceRef(o, "ann/2000-02").Await(ctx); err != nil {
			t.Error(err)
		}
		extra := billing.NewInvoiceRef(o, "extra")
		for _, want := range []bool{true, false} {
			if got, err := extra.TrySignal(ctx, flow.Event{Name: "e"}); got != want || err != nil {
				t.Errorf("TrySignal: %v, %v; want %v", got, err, want)
			}
			got, err := extra.TryStart(ctx, billing.Bill{Customer: "bob"})
			if got != want || err != nil {
				t.Errorf("TryStart: %v, %v; want %v", got, err, want)
			}
		}
	})
}

// gen lists the methods of a flow itself, so it must not miss one that flow.Define adds.
func TestStubOfAFlowHasEachPublicMethod(t *testing.T) {
	c := hosting.ClassOf(billing.InvoiceClass)
	for _, name := range c.Methods() {
		if _, has := reflect.TypeFor[billing.InvoiceRef]().MethodByName(name); has == c.Internal(name) {
			t.Errorf("%s: in the stub: %v, internal: %v", name, has, c.Internal(name))
		}
	}
}

// checkTypes returns the compiler's errors for all files in dir and one more declaration.
func checkTypes(t *testing.T, list lister, dir, decl string) []error {
	t.Helper()
	p := &pkg{dir: dir, fset: token.NewFileSet()}
	add := func(name string, src any) {
		f, err := parser.ParseFile(p.fset, name, src, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		p.files = append(p.files, f)
	}
	for _, name := range goFiles(dir) {
		add(filepath.Join(dir, name), nil)
	}
	add("more.go", strings.Replace(source(decl), "package p", "package "+p.files[0].Name.Name, 1))
	if err := p.check(t.Context(), list, "example.com/app"); err != nil {
		t.Fatal(err)
	}
	return p.errs
}

func TestMistakesWithSendersDoNotCompile(t *testing.T) {
	slowtest.Only(t)
	list := fewLists()
	for use, want := range map[string]string{
		`NewInvoiceSender(nil, "k").Strat(nil, Bill{})`:               "Strat undefined",
		`NewInvoiceSender(nil, "k").Start(nil, 7)`:                    "cannot use 7",
		`NewCustomerScheduler(nil).Bil(nil, "s", actor.When{}, 7)`:    "Bil undefined",
		`NewCustomerScheduler(nil).Bill(nil, "s", actor.When{}, "7")`: `cannot use "7"`,
		`NewCustomerSteps(nil, "k").Chrage("s", 7, nil)`:              "Chrage undefined",
		`NewCustomerSteps(nil, "k").Charge("s", "7", nil)`:            `cannot use "7"`,
		`NewCustomerSteps(nil, "k").Charge("s", 7, new(string))`:      "cannot use new(string)",
		`CustomerReplies{}.Charge("tag")`:                             "Charge undefined",
	} {
		errs := checkTypes(t, list, billingOptions.Dir, "var _ = "+use)
		if len(errs) != 1 || !strings.Contains(errs[0].Error(), want) {
			t.Errorf("%s: %v; want %s", use, errs, want)
		}
	}
}

func TestSendersGiveWayToNamesOfThePackage(t *testing.T) {
	dir := newModule(t, map[string]string{
		"class.go": source(constructor + `
			type CSender interface{}
			const CSender_, CReplies = 1, 2
			func (*T) Mail(_ context.Context, step string) error { return nil }
			func (*T) SendMail(_ context.Context, reply *actor.Reply) (int, error) { return 0, nil }
			func (*T) Send(_ context.Context, when int) error { return nil }
			func (*T) Schedule(_ context.Context, schedule int) error { return nil }
			func (*T) Call(_ context.Context, string string) error { return nil }`),
		"flow.go": "package p\nimport \"" + flowPath + `"
			var F = flow.Define("F", 1, func(*flow.Flow, int) error { return nil })
			func (*FRef) TryStart() {}`,
		"a_test.go":  "package p\nfunc NewCScheduler() {}",
		"a_plan9.go": "package p\nvar CSteps int",
	})
	list := fewLists()
	for _, want := range []int{2, 0} { // the stubs do not give way to themselves
		changed, err := run(t.Context(), list, Options{Dir: dir})
		if err != nil || len(changed) != want {
			t.Fatalf("changed %v, %v; want %d files", changed, err, want)
		}
	}
	if errs := checkTypes(t, list, dir, `var _ = []any{NewCSender__, NewCScheduler_, NewCSteps_,
		CReplies_.SendMail, FSender.TryStart, FRef.TrySignal}`); errs != nil {
		t.Error(errs)
	}
}
