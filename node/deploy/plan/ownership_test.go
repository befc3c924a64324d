package plan

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

// orders is the store that shopChange gives an ordinary Worker.
const orders = binding.ClassD1 + "/orders"

// bindingTo deploys a Worker that has a version of its own for these databases.
func bindingTo(worker string, keys ...string) *Change {
	c := classless(worker, "")
	c.Code.External = nil
	for i, key := range keys {
		c.Code.External = append(c.Code.External,
			binding.Binding{Kind: binding.D1, Name: fmt.Sprint("DB", i), Target: key})
	}
	c.Code.Manifest = fmt.Sprint(keys, c.Code.Manifest)
	c.EmptyStores = ListStores(c.Code.External)
	return c
}

func TestStoreThatAnotherWorkerHasBoundStays(t *testing.T) {
	var laterVersions []*Change
	for i := range MaxVersions + 1 {
		laterVersions = append(laterVersions, bindingTo("wiki", fmt.Sprint(i)))
	}

	for name, leaving := range map[string][]*Change{
		"undeployed":      {undeployOf("wiki")},
		"removed":         {removalOf("wiki")},
		"binding dropped": laterVersions,
		"both undeployed": {undeployOf("trial"), undeployOf("wiki")},
		"first redeploys": {undeployOf("wiki"), bindingTo("trial", "orders", "own")},
	} {
		for _, isOlder := range []bool{false, true} {
			s := shopTable{t: t}
			s.takes(bindingTo("trial", "orders", "own"), bindingTo("wiki", "orders"))
			if isOlder { // an owner of 0.6.0 has kept the note
				s.Names.Tags["trial"+infixMade+orders] = "1"
			}

			s.takes(leaving...)
			if r := s.remove("trial"); !slices.Equal(r.Stores, []string{binding.ClassD1 + "/own"}) {
				t.Errorf("%s, shared under 0.6.0 %t: %v go", name, isOlder, r.Stores)
			}
		}
	}
}

func TestPreviewWhoseStoreIsSharedCanBeDeployedAgain(t *testing.T) {
	s := shopTable{t: t}
	s.takes(shopChange("pr", "pr"), bindingTo("report", "pr.preview.orders"), undeployOf("report"),
		shopChange("pr", "pr"))
	if r := s.remove("pr"); len(r.Stores) > 0 {
		t.Errorf("%v go", r.Stores)
	}
}

func TestRemovalAfterUndeployDeletesOnlyOwnStores(t *testing.T) {
	for name, since := range map[string][]*Change{
		"nothing":         nil,
		"a neighbour":     {classless("other", ""), undeployOf("other")},
		"another project": {bindingTo("blog")},
	} {
		s := shopTable{t: t}
		s.takes(classless("blog", ""), undeployOf("blog"))
		var imported Table
		if err := imported.Adopt(s.Names); err != nil || imported.Names.noted("blog/left") != nil {
			t.Errorf("an import brings the note along: %v", err)
		}

		s.takes(since...)
		if r := s.remove("blog"); slices.Contains(r.Stores, orders) != (since == nil) {
			t.Errorf("after %s, %v go", name, r.Stores)
		}
		if r, err := s.PlanRemoval("blog", nil); err != nil || !r.IsEmpty() {
			t.Errorf("after %s, %+v remains: %v", name, r, err)
		}
	}
}

func TestOldestLeftStoreMakesRoom(t *testing.T) {
	s := shopTable{t: t}
	s.Names.Tags = map[string]string{}
	for i := range maxLeftStores {
		s.Names.Tags[fmt.Sprint("old", infixLeft, "RingfenceKV/", i)] = fmt.Sprint(i + 9)
	}
	s.Head.Number = 2 * maxLeftStores

	s.takes(classless("blog", ""), undeployOf("blog"))
	old := s.Names.noted("old" + infixLeft)
	if len(old) != maxLeftStores-1 || slices.Contains(old, "RingfenceKV/0") ||
		len(s.remove("blog").Stores) != 1 {
		t.Errorf("%d older notes remain", len(old))
	}
}

func TestRemovalSaysWhichMailBounces(t *testing.T) {
	receiving := func(worker string, addresses ...string) *Change {
		c := bindingTo(worker)
		c.Code.Email = &Email{Addresses: addresses}
		return c
	}
	s := shopTable{t: t}
	s.takes(receiving("desk", "help@a.test", "*@a.test", "help@b.test"),
		receiving("rest", "*@b.test"))

	want := map[string]string{"help@a.test": "bounces", "*@a.test": "bounces",
		"help@b.test": "goes to another Worker"}
	if r, err := s.PlanRemoval("desk", nil); err != nil || !maps.Equal(r.Email, want) {
		t.Errorf("got %+v: %v", r, err)
	}
}
