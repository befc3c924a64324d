package plan

import (
	"errors"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/program"
)

func TestWorkerKeepsTheEngineOfItsNewestDeployment(t *testing.T) {
	s := newScoped(t)
	want := func(e program.Engine, after string) {
		t.Helper()
		if got := s.table.FindEngine("shop"); got != e {
			t.Errorf("after %s: got %s, want %s", after, got, e)
		}
	}
	change := func(c Change) *Pending {
		t.Helper()
		c.Worker = "shop"
		p, err := s.apply(&c)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	s.mustDeploy(nil, "shop")
	want(program.QuickJS, "the first deployment")
	canary := s.mustDeploy(nil, "shop", "engine=v8", "percent=10")
	want(program.V8, "a canary")
	if _, err := s.deploy(nil, "shop", "engine=v9"); err == nil {
		t.Error("an unknown engine is accepted")
	}
	secret := change(Change{Kind: KindPutSecret, Secret: "A"})
	back := change(Change{Kind: KindRollback})
	want(program.QuickJS, "the canary's rollback")
	forth := change(Change{Kind: KindRollback, Version: canary.Worker.Split.Next})
	want(program.V8, "a rollback to V8")
	if !canary.ChoosesV8() || !forth.ChoosesV8() || secret.ChoosesV8() || back.ChoosesV8() {
		t.Error("the wrong changes need Node.js")
	}
	for range 2 * MaxVersions {
		s.mustDeploy(nil, "shop", "engine=v8")
	}
	if n := len(strings.Fields(s.table.Names.Tags["shop"+suffixV8])); n != MaxVersions {
		t.Errorf("it lists %d versions", n)
	}

	// The permission outlasts the versions, but not the Worker, and is not another Worker's.
	for range MaxVersions {
		s.mustDeploy(deployer, "shop", "engine=quickjs")
	}
	s.mustDeploy(deployer, "shop", "engine=v8")
	change(Change{Kind: KindUndeploy})
	s.mustDeploy(nil, "cart", "engine=v8", "hosts=cart.test")
	if _, err := s.deploy(deployer, "shop", "engine=v8"); !errors.Is(err, ErrScope) {
		t.Errorf("after undeploy: %v", err)
	}
}
