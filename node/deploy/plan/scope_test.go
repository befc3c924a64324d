package plan

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/binding"
)

// scoped is a table with the Worker blog, and a deployer of shop and cart.
type scoped struct {
	t     *testing.T
	table Table
	count int
}

func newScoped(t *testing.T) *scoped {
	s := &scoped{t: t}
	s.mustDeploy(nil, "blog", "hosts=blog.test", "code=Post,default", "bind=Post",
		"d1_databases=posts",
		"queues=mail", "consumers=mail")
	return s
}

var deployer = &Scope{Workers: []string{"shop", "cart"},
	Free: []string{"RingfenceD1/new", "RingfenceQueue/orders"}}

// deploy takes the options of parseCode, and KIND=KEY for a store. A consumer may be QUEUE>DEAD.
func (s *scoped) deploy(scope *Scope, worker string, options ...string) (*Pending, error) {
	var stores []binding.Binding
	options = slices.DeleteFunc(slices.Clone(options), func(o string) bool {
		kind, key, _ := strings.Cut(o, "=")
		b := binding.Binding{Kind: binding.Kind(kind), Name: strings.ToUpper(key), Target: key}
		if queue, dead, ok := strings.Cut(key, ">"); ok {
			b.Target, b.Props = queue, fmt.Sprintf(`{"dead_letter_queue":%q}`, dead)
		}
		if b.Kind.Class() != "" {
			stores = append(stores, b)
		}
		return b.Kind.Class() != ""
	})
	code := parseCode(fmt.Sprint("v", s.count), options)
	code.External = append(code.External, stores...)
	if scope != nil && code.Hosts == nil && len(code.Routes) == 0 {
		code.WorkersDev = cmp.Or(code.WorkersDev, WorkersDevDefault) // as in a Wrangler file
	}
	return s.apply(&Change{Kind: KindDeploy, Worker: worker, Code: code, Scope: scope})
}

func (s *scoped) apply(c *Change) (*Pending, error) {
	s.count++
	c.ID, c.ConsoleHost, c.By = fmt.Sprint("d", s.count), "ops.test", "admin/ann"
	if c.Scope != nil {
		c.By = "deployer/ci"
	}
	p, err := s.table.Announce(c)
	if err == nil {
		_, err = s.table.Switch(c.ID)
	}
	return p, err
}

func (s *scoped) mustDeploy(scope *Scope, worker string, options ...string) *Pending {
	s.t.Helper()
	p, err := s.deploy(scope, worker, options...)
	if err != nil {
		s.t.Fatalf("%s %v: %v", worker, options, err)
	}
	return p
}

func TestDeployerNeedsAnAdminOnce(t *testing.T) {
	for options, refusal := range map[string]string{
		"hosts=shop.test":                   "",
		"hosts=ops.other.test,shop.test/a*": "",
		"d1_databases=new":                  "",
		"queues=orders consumers=orders":    "",
		"services=cart":                     "",
		"code=Cart bind=Cart":               "",
		"engine=quickjs":                    "",

		"hosts=blog.test/admin/*":   "overlaps one of another Worker",
		"file=*.test/*":             "overlaps one of another Worker",
		"hosts=*/login":             "names no domain",
		"hosts=*":                   "all other hosts",
		"file=*/*":                  "all other hosts",
		"d1_databases=posts":        "which another Worker uses",
		"d1_databases=left-behind":  "has data from elsewhere",
		"queues=mail":               "which another Worker uses",
		"consumers=orders>mail":     "which another Worker uses",
		"services=blog":             "reaches the Worker blog",
		"services=not-deployed-yet": "reaches the Worker not-deployed-yet",
		"script_name=blog.Post":     "reaches the Worker blog",
		"bind=Counter":              "reaches the Go class Counter",
		"engine=v8":                 "uses V8 for the first time",
	} {
		s, words := newScoped(t), strings.Fields(options)
		_, err := s.deploy(deployer, "shop", words...)
		if refusal == "" && err != nil ||
			refusal != "" && (!errors.Is(err, ErrScope) ||
				!strings.Contains(err.Error(), refusal)) {
			t.Errorf("%s: got %v, want %q", options, err, refusal)
		}
		s.mustDeploy(nil, "shop", words...)
		s.mustDeploy(deployer, "shop", words...)
	}
}

func TestDeployerChangesOnlyItsWorkers(t *testing.T) {
	s := newScoped(t)
	s.mustDeploy(nil, "blog", "hosts=blog.test", "code=Post", "bind=Post")
	for _, c := range []Change{{Kind: KindRollback}, {Kind: KindUndeploy},
		{Kind: KindPutSecret, Secret: "A"}, {Kind: KindDeleteSecret, Secret: "A"},
		{Kind: KindBulkSecrets}, {Kind: KindDeploy, Code: parseCode("v", nil)}} {
		c.Worker, c.Scope = "blog", deployer
		if _, err := s.apply(&c); !errors.Is(err, ErrScope) {
			t.Errorf("%s: %v", c.Kind, err)
		}
	}
	if _, err := s.deploy(deployer, "shop", "dev"); !errors.Is(err, ErrScope) {
		t.Errorf("as dev, which removes all others: %v", err)
	}
	// The Worker claims that another one's class is in Go.
	code := parseCode("v", []string{"bind=Post"})
	code.GoClasses = []string{"Post"}
	_, err := s.apply(&Change{Kind: KindDeploy, Worker: "shop", Code: code, Scope: deployer})
	if !errors.Is(err, ErrScope) {
		t.Errorf("with a false list of Go classes: %v", err)
	}
}

func TestGrantEndsWithItsBinding(t *testing.T) {
	s := newScoped(t)
	s.mustDeploy(nil, "blog", "hosts=blog.test", "code=Post", "bind=Post", "queues=mail",
		"d1_databases=posts")
	s.mustDeploy(nil, "shop", "queues=mail", "d1_databases=posts", "kv_namespaces=own")
	if _, err := s.deploy(deployer, "shop", "queues=mail", "consumers=mail"); !errors.Is(err,
		ErrScope) {
		t.Errorf("a producer becomes the consumer: %v", err)
	}
	for store, want := range map[string]Claim{"RingfenceD1/posts": Own,
		"RingfenceQueue/mail": Foreign,
		"RingfenceKV/own":     Own, "RingfenceKV/posts": Unbound} {
		if got := s.table.FindClaim(deployer, store); got != want {
			t.Errorf("%s: got %v, want %v", store, got, want)
		}
	}
	s.mustDeploy(nil, "shop")
	_, err := s.apply(&Change{Kind: KindRollback, Worker: "shop", Scope: deployer})
	if !errors.Is(err, ErrScope) || s.table.FindClaim(deployer, "RingfenceD1/posts") != Foreign {
		t.Errorf("a rollback to the binding that an admin has removed: %v", err)
	}
	s.mustDeploy(deployer, "shop", "kv_namespaces=own")
}

func TestAdminHearsOfAStoreThatADeployerHasBound(t *testing.T) {
	s := newScoped(t)
	s.mustDeploy(deployer, "shop", "d1_databases=new")
	for _, want := range []int{1, 0} {
		p := s.mustDeploy(nil, "wiki", "hosts=wiki.test", "d1_databases=new")
		if len(p.Warnings) != want || want == 1 && !strings.Contains(p.Warnings[0], "deployer/ci") {
			t.Errorf("got the warnings %q, want %d", p.Warnings, want)
		}
	}
}

func TestNoWorkerClaimsTheConsole(t *testing.T) {
	s := newScoped(t)
	for _, route := range []string{"hosts=OPS.test.", "file=https://ops.test/ui/*"} {
		_, err := s.deploy(nil, "shop", route)
		if !strings.Contains(cmp.Or(err, errors.New("")).Error(), "the console has the host") {
			t.Errorf("%s: %v", route, err)
		}
	}
	s.mustDeploy(nil, "shop", "hosts=*.test/*")
}

func TestDeployerSeesOnlyItsWorkers(t *testing.T) {
	s := newScoped(t)
	s.mustDeploy(deployer, "shop", "code=Cart,blog", "bind=Cart,blog")
	if got := s.table.ListTailed(deployer); !slices.Equal(got, []string{"Cart", "cart", "shop"}) {
		t.Errorf("it may tail %v", got) // not its class that has the name of another Worker
	}
	shown := s.table.Redacted()
	shown.Narrow(deployer)
	if text := fmt.Sprint(shown.Names, keys(shown.Workers)); strings.Contains(text, "Post") ||
		shown.Workers["blog"] != nil || shown.Workers["shop"] == nil {
		t.Errorf("it sees %s", text)
	}
	if s.table.Workers["blog"] == nil || s.table.Names.Classes["Post"].Worker != "blog" {
		t.Error("the table itself has changed")
	}
}

func TestDeployerReachesOnlyItsOwnWorkflows(t *testing.T) {
	scope := &Scope{Workers: deployer.Workers, Free: []string{"Workflow_new"}}
	start := func() *scoped {
		s := newScoped(t)
		s.mustDeploy(nil, "wiki", "hosts=wiki.test", "workflows=edit.Job,gone.Job")
		s.mustDeploy(nil, "wiki", "workflows=edit.Job")
		return s
	}
	for workflow, refusal := range map[string]string{
		"new.Job":    "",
		"new@cart":   "",
		"new@wiki":   "reaches the Worker wiki",
		"edit@wiki":  "reaches the Worker wiki",
		"edit@cart":  "Workflow_edit, which another Worker uses", // only the name decides
		"gone.Job":   "Workflow_gone, which another Worker uses",
		"orphan.Job": "Workflow_orphan, which has data from elsewhere",
	} {
		s := start()
		_, err := s.deploy(scope, "shop", "workflows="+workflow)
		if refusal == "" && err != nil || refusal != "" &&
			(!errors.Is(err, ErrScope) || !strings.Contains(err.Error(), refusal)) {
			t.Errorf("%s: got %v, want %q", workflow, err, refusal)
		}
		s.mustDeploy(nil, "shop", "workflows="+workflow)
		s.mustDeploy(scope, "shop", "workflows="+workflow)
	}

	s := start()
	s.mustDeploy(nil, "shop", "workflows=edit@wiki,own.Job")
	want := []string{"Workflow_own", "cart", "shop"}
	if got := s.table.ListTailed(scope); !slices.Equal(got, want) {
		t.Errorf("it may tail %v", got)
	}
	if _, err := s.deploy(scope, "shop", "workflows=edit@blog"); !errors.Is(err, ErrScope) {
		t.Errorf("with another script_name: %v", err)
	}
	if _, err := s.apply(&Change{Kind: KindUndeploy, Worker: "wiki"}); err != nil {
		t.Fatal(err)
	}
	if _, err := s.deploy(scope, "shop", "workflows=edit.Job"); !errors.Is(err, ErrScope) {
		t.Errorf("the Worker that binds a workflow takes over its runs: %v", err)
	}
	s.mustDeploy(scope, "shop")
	s.mustDeploy(scope, "cart", "hosts=cart.test", "workflows=own.Job") // a move within the scope

	s.mustDeploy(scope, "shop", "workflows=new@cart")
	p := s.mustDeploy(nil, "wiki", "hosts=wiki.test", "workflows=new.Job")
	if !strings.Contains(fmt.Sprint(p.Warnings), "deployer/ci can use it too") {
		t.Errorf("a deployer has bound the workflow in advance, and the admin gets %q", p.Warnings)
	}
	if s.table.Adopt(Names{Classes: map[string]Class{"Workflow_new": {Worker: "old"}}}) == nil {
		t.Error("an import gives a workflow's class to objects")
	}
}
