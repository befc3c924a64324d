package plan

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// shopTable is a table in a cluster with a name.
type shopTable struct {
	Table
	t *testing.T
}

// shopChange deploys a Worker with a class and an empty database. preview may be empty.
func shopChange(worker, preview string) *Change {
	all := []binding.Binding{{Kind: binding.D1, Name: "DB", Target: "orders"}}
	if preview != "" {
		all = binding.Preview(preview).Rebind(all, nil)
	}
	return &Change{Kind: KindDeploy, Worker: worker, EmptyStores: ListStores(all),
		Code: &Code{Manifest: "0123456789abcdef", Percent: 100, Preview: preview, External: all,
			WorkersDev: WorkersDevOn, Exports: []string{"Cart"},
			Migrations: []Migration{{Tag: "v1", New: []string{"Cart"}}}}}
}

func removalOf(worker string) *Change {
	return &Change{Kind: KindUndeploy, Worker: worker, DeletesData: true}
}

func (s *shopTable) try(c *Change) error {
	c.ID = fmt.Sprint(s.Head.Revision)
	c.Seed = []byte(c.ID)
	c.ConsoleHost = "ops.test"
	if _, err := s.Announce(c); err != nil {
		return err
	}
	_, err := s.Switch(c.ID)
	return err
}

func (s *shopTable) takes(changes ...*Change) {
	s.t.Helper()
	for _, c := range changes {
		if err := s.try(c); err != nil {
			s.t.Fatal(err)
		}
	}
}

func (s *shopTable) refuses(c *Change, why string) {
	s.t.Helper()
	if err := s.try(c); err == nil || !strings.Contains(err.Error(), why) {
		s.t.Fatalf("got %v, want %q", err, why)
	}
}

func (s *shopTable) remove(worker string) *Removal {
	s.t.Helper()
	s.takes(removalOf(worker))
	r := s.Unfinished(worker)
	s.FinishRemoval(worker, r.Number)
	return r
}

func TestThousandsOfPreviewsExhaustNothing(t *testing.T) {
	slowtest.Only(t)
	s := shopTable{t: t}
	seen := map[string]bool{"Cart": true}
	count := 5000
	if slowtest.Instrumented { // the table is pure, and this would take minutes
		count = 200
	}

	for i := range count {
		name := fmt.Sprint("shop-pr-", i)
		s.takes(shopChange(name, name))
		class := s.remove(name).Classes[0]
		if seen[class] {
			t.Fatalf("%s gets the class %s", name, class)
		}
		seen[class] = true
	}

	if len(s.Names.Classes)+len(s.Workers) > 0 || len(s.Names.Tags) != min(count, maxFormerHosts) {
		t.Errorf("%d classes and %d tags remain", len(s.Names.Classes), len(s.Names.Tags))
	}
}

func TestPreviewTakesNothingOfProduction(t *testing.T) {
	s := shopTable{t: t}
	s.takes(shopChange("pr", "pr"), shopChange("shop", ""))
	if s.Workers["pr"].IsDefault() || s.Names.Classes["Cart"].Worker != "shop" {
		t.Error("the first Worker is a preview, and has all hosts or the bare class")
	}

	s.refuses(shopChange("shop", "shop"), "the Worker shop exists")
	s.refuses(shopChange("shop-x", "shop"), "the Worker shop exists")
	s.refuses(shopChange("pr", ""), "it is a preview")
	for why, spoil := range map[string]func(*Change){
		"all other hosts": func(c *Change) { c.Code.Hosts = &[]string{} },
		"a domain":        func(c *Change) { c.Code.Hosts = &[]string{"*/api/*"} },
		"has the host":    func(c *Change) { c.Code.Hosts = &[]string{"shop.ops.test"} },
		"no routes":       func(c *Change) { c.Code.Routes = []string{"shop.test/*"} },
		"starts empty":    func(c *Change) { c.EmptyStores = nil },
	} {
		c := shopChange("new", "new")
		spoil(c)
		s.refuses(c, why)
	}

	edit := shopChange("pr", "pr")
	edit.Code.Preview, edit.Code.Manifest = "", "edited-in-the-console"
	s.takes(edit, &Change{Kind: KindRollback, Worker: "pr"})
	if r := s.remove("pr"); len(r.Stores) != 1 || len(s.Names.Classes) != 1 {
		t.Errorf("after an edit, %+v goes", r)
	}
	s.takes(shopChange("pr", ""))
}

func TestRemovalSparesSharedAndOlderStores(t *testing.T) {
	older := shopChange("shop", "")
	older.EmptyStores = nil
	for name, changes := range map[string][]*Change{
		"made":         {shopChange("shop", "")},
		"had data":     {older, shopChange("shop", "")},
		"bound later":  {shopChange("shop", ""), shopChange("other", "")},
		"bound before": {shopChange("other", ""), shopChange("shop", ""), removalOf("other")},
	} {
		s := shopTable{t: t}
		s.takes(changes...)
		r := s.remove("shop")
		if (len(r.Stores) == 1) != (name == "made") || !s.Names.Classes[r.Classes[0]].Deleted {
			t.Errorf("%s: %+v goes, and the classes are %v", name, r, keys(s.Names.Classes))
		}
	}
}

func TestUnfinishedRemovalHoldsItsNameAndStores(t *testing.T) {
	s := shopTable{t: t}
	s.takes(shopChange("shop", ""), removalOf("shop"))
	s.FinishRemoval("shop", 1) // that of another removal
	s.refuses(&Change{Kind: KindPutSecret, Worker: "shop", Secret: "A"}, "being deleted")
	s.refuses(shopChange("other", ""), "being deleted")

	var imported Table
	if err := imported.Adopt(s.Names); err != nil || imported.IsRemoving("shop") {
		t.Errorf("an import brings the removal along: %v", err)
	}

	if r := s.remove("shop"); len(r.Stores) != 1 {
		t.Errorf("the repeated removal has %+v", r)
	}
	s.takes(shopChange("shop", ""), shopChange("other", ""))
}

func TestAuxiliaryWorkersGoWithTheirPreview(t *testing.T) {
	s := shopTable{t: t}
	bound := func(c *Change, target string) *Change {
		c.Code.External = append(c.Code.External,
			binding.Binding{Kind: binding.Service, Name: "S", Target: target})
		return c
	}
	s.takes(bound(shopChange("pr-api", "pr"), "pr"), bound(shopChange("pr", "pr"), "pr-api"),
		bound(shopChange("pr-2", "pr-2"), "pr-api"))
	s.refuses(removalOf("pr"), "first deploy pr-2 without that binding")

	s.takes(shopChange("pr-2", "pr-2"))
	if _, err := s.PlanRemoval("pr", &Scope{Workers: []string{"pr"}}); !errors.Is(err, ErrScope) {
		t.Errorf("a token without the auxiliary Worker gets %v", err)
	}
	r := s.remove("pr")
	if len(r.Classes) != 2 || len(r.Stores) != 1 || !slices.Equal(keys(s.Workers), []string{"pr-2"}) {
		t.Errorf("%+v goes, and %v stay", r, keys(s.Workers))
	}
}

func TestFormerHostOfAPreviewDoesNotReachProduction(t *testing.T) {
	at := func(c *Change, hosts ...string) *Change {
		c.Code.Hosts = &hosts
		return c
	}
	s := shopTable{t: t}
	reaches := func(host, want string) {
		t.Helper()
		got := NewRouter(&s.Table).Find(Request{Scheme: "https", Host: host, Target: "/api/"})
		if got != want {
			t.Errorf("%s reaches %q, want %q", host, got, want)
		}
	}

	s.takes(shopChange("shop", ""), at(shopChange("pr", "pr"), "a.test"),
		at(shopChange("pr", "pr"), "b.test", "shared.test/pr/*"))
	reaches("a.test", "")
	reaches("b.test", "pr")

	s.remove("pr")
	reaches("b.test", "")
	reaches("shared.test", "shop")

	s.takes(at(shopChange("next", "next"), "a.test"), at(shopChange("shop", ""), "b.test"))
	reaches("a.test", "next")
	reaches("b.test", "shop")
}

func TestUndeployAdvisesNoMigrationForAPreview(t *testing.T) {
	s := shopTable{t: t}
	s.takes(shopChange("shop", ""), shopChange("pr", "pr"))
	s.refuses(&Change{Kind: KindUndeploy, Worker: "shop"}, "with a migration")
	s.refuses(&Change{Kind: KindUndeploy, Worker: "pr"}, "undeploy pr --delete-data")
	s.remove("pr")
}

func TestAnAdminAllowsV8OnceForAllPreviewsOfAPrefix(t *testing.T) {
	onV8 := func(worker, preview string, token ...string) *Change {
		c := shopChange(worker, preview)
		c.Code.Engine = program.V8
		if token != nil {
			c.Scope = &Scope{Workers: token, Free: c.EmptyStores}
		}
		return c
	}
	const refusal = "V8 for the first time"
	s := shopTable{t: t}
	s.takes(onV8("shop", ""))
	s.refuses(onV8("pr-1", "pr-1", "pr-*", "shop"), refusal)

	s.takes(onV8("pr-0", "pr-0"), onV8("pr-1", "pr-1", "pr-*"))
	s.refuses(onV8("pr-2", "pr-2", "pr-2"), refusal)
	s.refuses(onV8("pr-2", "", "pr-*"), refusal)

	s.remove("pr-0")
	s.remove("pr-1")
	s.refuses(onV8("pr-1", "pr-1", "pr-*"), refusal)
}

func TestDeployerDeletesTheDataOnlyOfPreviews(t *testing.T) {
	byDeployer := func(c *Change) *Change {
		c.Scope = &Scope{Workers: []string{"shop*"}}
		return c
	}
	s := shopTable{t: t}
	s.takes(shopChange("shop", ""), shopChange("shop-pr", "shop-pr"))
	s.refuses(byDeployer(removalOf("shop")), "needs an admin")
	s.takes(byDeployer(removalOf("shop-pr")), byDeployer(removalOf("shop-unused")))

	s.Names.Tags["shop-old"+infixLeft+"RingfenceKV/old"] = "1" // as after a plain undeploy
	s.refuses(byDeployer(removalOf("shop-old")), "needs an admin")
	s.takes(removalOf("shop"), removalOf("shop-old"))
}
