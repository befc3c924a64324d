package nodetest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/store/backup/bucket"
	"github.com/ringfence/ringfence/store/restore"
)

// lateShop is an application with every kind of work, and the outside world that it calls.
type lateShop struct {
	*nodetest.Cluster
	t    *testing.T
	open atomic.Bool // until then, payments wait

	mu      sync.Mutex
	effects []string
}

func (s *lateShop) callOut(what string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.effects = append(s.effects, what)
	return nil
}

func (s *lateShop) checkout(f *flow.Flow, _ int) error {
	do := func(name string) error {
		return f.Do(name, func(context.Context) error { return s.callOut(name) })
	}
	f.Undo(func() error { return do("refund") })
	if err := do("charge"); err != nil {
		return err
	}
	if err := f.Wait("packed", 72*time.Hour, new(string)); err != nil {
		return err
	}
	return do("ship")
}

type latePurse struct {
	s    *actor.State
	shop *lateShop
}

func (p *latePurse) Get(ctx context.Context) (int, error) {
	n, _, err := actor.Get[int](ctx, p.s.Storage(), "cents")
	return n, err
}

// Open begins with 100 cents, and pays 10 of them.
func (p *latePurse) Open(ctx context.Context) error {
	return errors.Join(p.s.Storage().Put(ctx, "cents", 90),
		p.s.Send(ctx, actor.ID{Class: "Purse", Key: "b"}, "Credit", 10),
		p.s.Schedule(ctx, "mail", actor.Cron("0 8 * * *", ""), "Mail", nil),
		p.s.Storage().SetExpiry(ctx, time.Now().Add(48*time.Hour)))
}

func (p *latePurse) Credit(ctx context.Context, cents int) error {
	if !p.shop.open.Load() {
		return errors.New("closed")
	}
	n, err := p.Get(ctx)
	return errors.Join(err, p.s.Storage().Put(ctx, "cents", n+cents))
}

func (p *latePurse) Mail(context.Context) error { return p.shop.callOut("mail") }

const ringingRoom = `import { DurableObject } from "cloudflare:workers"
	export class Room extends DurableObject {
		constructor(ctx, env) {
			super(ctx, env)
			if (!this.rings()) ctx.storage.setAlarm(Date.now() + 1000)
		}
		alarm() { this.ctx.storage.kv.put("rings", this.rings() + 1) }
		rings() { return this.ctx.storage.kv.get("rings") ?? 0 }
	}`

func (s *lateShop) call(class, key, method string, arg, result any) {
	s.t.Helper()
	if err := s.Client().Object(class, key).Call(s.t.Context(), method, arg, result); err != nil {
		s.t.Fatal(err)
	}
}

// wantBooks lets work run, and then compares the purses and the effects since its last call.
func (s *lateShop) wantBooks(want string) {
	s.t.Helper()
	time.Sleep(15 * time.Second)
	var a, b int
	s.call("Purse", "a", "Get", nil, &a)
	s.call("Purse", "b", "Get", nil, &b)
	s.mu.Lock()
	defer s.mu.Unlock()
	if got := fmt.Sprint(a, b, s.effects); got != want {
		s.t.Fatalf("the books are %s, want %s", got, want)
	}
	s.effects = nil
}

func (s *lateShop) resume(q ops.ResumeRequest) ops.Resumed {
	s.t.Helper()
	r, err := operator(s.Cluster).Resume(s.t.Context(), q, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	return r
}

// findHold returns what doctor says about holds.
func (s *lateShop) findHold() string {
	s.t.Helper()
	h, err := operator(s.Cluster).Health(s.t.Context())
	if err != nil {
		s.t.Fatal(err)
	}
	return fmt.Sprint(slices.DeleteFunc(h.Findings,
		func(f ops.Finding) bool { return !strings.HasPrefix(f.Cause, "held") }))
}

// bringBackLate runs the shop, and brings it back a week later, on hold.
func bringBackLate(t *testing.T, imported bool) *lateShop {
	s := &lateShop{t: t}
	classes := []actor.Class{flow.Define("Checkout", 1, s.checkout), actor.Define("Purse",
		func(_ context.Context, st *actor.State) (*latePurse, error) {
			return &latePurse{st, s}, nil
		})}
	old := &nodetest.Workers{Bucket: bucket.NewMemory(), Classes: classes}
	s.Cluster = old.Start(t, 1)
	project := roomProject(1, "")
	project.Code = []byte(ringingRoom)
	mustDeploy(t, s.Cluster, project, 100)
	s.call("Purse", "a", "Open", nil, nil)
	s.call("Checkout", "1", "Start", 0, nil)
	s.wantBooks("90 0 [charge]")
	inRoom[int](t, s.Cluster, "a", "rings", nil)
	lines, saved := exportAll(t, operator(s.Cluster), ops.ExportOptions{}), time.Now()
	mustMoment(t, s.Cluster)
	s.Kill(0)
	s.Client().Close() // its timer would make the week slow
	time.Sleep(7 * 24 * time.Hour)
	s.open.Store(true)
	next := &nodetest.Workers{Classes: classes}
	if !imported {
		s.Cluster = next.Restore(t, restore.Config{Bucket: old.Bucket, Hold: true})
		return s
	}
	s.Cluster = next.Start(t, 2)
	n, err := operator(s.Cluster).Import(t.Context(), thenError(lines, nil),
		ops.ImportOptions{HoldSince: saved})
	if err != nil || n.Failed > 0 {
		t.Fatalf("%+v, %v", n, err)
	}
	return s
}

func TestHeldDataWaitsUntilItIsResumed(t *testing.T) {
	slowtest.Only(t)
	for _, way := range []string{"restore", "import"} {
		t.Run(way, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { checkHoldAndResume(t, way) })
		})
	}
}

func checkHoldAndResume(t *testing.T, way string) {
	s := bringBackLate(t, way == "import")
	wantRings := func(want int) {
		t.Helper()
		if got := inRoom[int](t, s.Cluster, "a", "rings", nil); got != want {
			t.Fatalf("the Worker's alarm has fired %d times, want %d", got, want)
		}
	}
	s.wantBooks("90 0 []")
	wantRings(0) // the constructor sets a new alarm
	if r := s.resume(ops.ResumeRequest{DryRun: true, Shift: true}); r.Expiries != 1 ||
		r.OverdueWaits != 1 || !strings.Contains(fmt.Sprint(r.Overdue), "{Purse 0 1 1 1}") {
		t.Errorf("the dry run: %+v", r)
	}
	s.wantBooks("90 0 []")
	s.Skip(time.Minute)
	s.wantBooks("90 0 []")
	if got := s.findHold(); !strings.Contains(got, way) || !strings.Contains(got, "--shift") {
		t.Errorf("doctor says %s", got)
	}

	if r := s.resume(ops.ResumeRequest{Scope: "Checkout", Shift: true}); r.Waits != 1 {
		t.Errorf("resuming a class: %+v", r)
	}
	s.wantBooks("90 0 []")
	wantRings(0)
	if got := s.findHold(); way == "restore" && !strings.Contains(got, "except for Checkout") {
		t.Errorf("doctor says %s", got)
	}
	if r := s.resume(ops.ResumeRequest{Shift: true}); r.Expiries != 1 || r.Waits != 0 {
		t.Errorf("resuming the rest: %+v", r)
	}
	s.wantBooks("90 10 [mail]")
	wantRings(1)
	if r := s.resume(ops.ResumeRequest{Shift: true}); r.Held || s.findHold() != "[]" {
		t.Errorf("resuming again: %+v; doctor says %s", r, s.findHold())
	}
	s.call("Checkout", "1", "Signal", map[string]string{"Name": "packed", "Value": "P7"}, nil)
	s.wantBooks("90 10 [ship]")
}
