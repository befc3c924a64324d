package deploy

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/deploy/plan"
)

var oneLoader = []binding.Binding{{Kind: binding.Loader, Name: "LOADER"}}

// confiner is a sandboxer.
type confiner struct {
	exporter
	mixed, unconfined error
	checks            int
}

func (e *confiner) CheckUpgraded() error { return e.mixed }

func (e *confiner) CheckSandbox() error {
	e.checks++
	return e.unconfined
}

func TestProcessRefusesALoaderThatItCannotRun(t *testing.T) {
	mixed, unconfined := errors.New("an old member"), errors.New("no seccomp")
	for name, c := range map[string]struct {
		kind    plan.Kind
		version string
		local   []binding.Binding
		engine  confiner
		want    string
	}{
		"healthy":   {plan.KindDeploy, "new", oneLoader, confiner{}, ""},
		"deploy":    {plan.KindDeploy, "new", oneLoader, confiner{unconfined: unconfined}, "seccomp"},
		"rollback":  {plan.KindRollback, "new", oneLoader, confiner{unconfined: unconfined}, "seccomp"},
		"mixed":     {plan.KindDeploy, "new", oneLoader, confiner{mixed: mixed}, "old member"},
		"no loader": {plan.KindDeploy, "new", nil, confiner{unconfined: unconfined}, ""},
		"secret":    {plan.KindPutSecret, "new", oneLoader, confiner{unconfined: unconfined}, ""},
		"way out":   {plan.KindDeploy, "old", oneLoader, confiner{unconfined: unconfined}, ""},
	} {
		p := &plan.Pending{Worker: &plan.Worker{Split: plan.Split{Stable: "old", Next: "new"},
			History: []plan.Deployment{{Kind: c.kind}}}}
		code := &program.Program{Version: c.version, Local: c.local}
		err := (&Follower{engine: &c.engine}).loadProgram(t.Context(), p, code, false)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestDeploymentAsksTheMembersAboutLoaders(t *testing.T) {
	for want, m := range map[string]member{
		"node n at a cannot confine":         {Loaders: true, NoLoaders: "cannot confine"},
		"a member runs the previous version": {},
	} {
		m.Node, m.Addr, m.Workers = "n", "a", true
		cluster := senderFunc(func(string) (*response, error) {
			return &response{Members: []member{m}}, nil
		})
		_, err := Deploy(t.Context(), cluster, &Upload{Worker: "w", Local: oneLoader}, Options{})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}

	e := &confiner{unconfined: errors.New("no seccomp")}
	s := &Service{follower: &Follower{engine: e}}
	s.describeSelf(&request{})
	if e.checks != 0 {
		t.Error("a member has checked its sandbox unasked")
	}
	if got := s.describeSelf(&request{WithLoaders: true}).NoLoaders; got != "no seccomp" {
		t.Errorf("got %q", got)
	}
}

func TestSandboxIsWatchedWhileAVersionNeedsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := &confiner{unconfined: errors.New("no seccomp")}
		f := &Follower{engine: e, log: slog.New(slog.DiscardHandler)}
		poll := func(usesLoaders bool, checks int, problem string) {
			t.Helper()
			f.watchSandbox(&view{usesLoaders: usesLoaders}, func(run func()) { run() })
			if got := f.readSandboxProblem(); e.checks != checks || got != problem {
				t.Errorf("got %q after %d checks, want %q after %d", got, e.checks, problem, checks)
			}
		}

		poll(false, 0, "")
		poll(true, 1, "no seccomp")
		poll(true, 1, "no seccomp")
		poll(false, 1, "")
		poll(true, 2, "no seccomp")

		e.unconfined = nil
		time.Sleep(sandboxCheckTime)
		poll(true, 3, "")
	})
}
