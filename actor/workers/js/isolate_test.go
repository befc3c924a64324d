package js_test

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

const tenantCode = `import { DurableObject } from "cloudflare:workers"
const leaked = [], isolate = []
export class Tenant extends DurableObject {
  kept = []
  keep(kib) { return this.kept.push(new ArrayBuffer(kib << 10)) }
  hold(kib) { setTimeout(() => {}, 40_000); return this.keep(kib) }
  limit(kib) { AbortSignal.timeout(40_000); return this.keep(kib) }
  leak(kib) { leaked.push(new ArrayBuffer(kib << 10)) }
  abort() { this.ctx.abort() }
  wait() { return scheduler.wait(30_000) }
  where() { return isolate[0] ??= crypto.randomUUID() }
  compute(n) { for (let i = 0; i < n; i++); }
  plan(kib) { this.ctx.storage.put("kib", kib); this.ctx.storage.setAlarm(Date.now() + 1) }
  retries() { return this.ctx.storage.get("retries") }
  async alarm({ retryCount }) {
    this.ctx.storage.put("retries", retryCount)
    await scheduler.wait(6000)
    this.keep(await this.ctx.storage.get("kib"))
  }
}
export default { async fetch({ url }) {
  if (url.includes("/wait")) await scheduler.wait(1000)
  else leaked.push(new ArrayBuffer(url.split("?")[1] << 10))
  return new Response("")
} }`

// tooMuch is more KiB than an isolate of withTenants can have.
const tooMuch = 64 << 10

type tenants struct {
	*jstest.World
	t *testing.T
}

func newTenants(t *testing.T, budgetMiB int) tenants {
	cfg := js.Config{Memory: 8 << 20, Budget: budgetMiB << 20, Isolates: 1}
	return tenants{jstest.NewWith(t, cfg, jstest.NewProgram(tenantCode)), t}
}

func withTenants(t *testing.T, budgetMiB int, test func(tenants)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(newTenants(t, budgetMiB)) })
}

func (w tenants) try(key any, method string, arg any) error {
	return w.Ref(fmt.Sprint("Tenant/", key)).Call(w.t.Context(), method, arg, nil)
}

func (w tenants) call(key any, method string, arg any) string {
	w.t.Helper()
	got := w.Call(fmt.Sprint("Tenant/", key), method, arg)
	if strings.HasPrefix(got, "error") {
		w.t.Fatalf("%s of %v: %s", method, key, got)
	}
	return got
}

// startBystander starts a long call. The result checks that it succeeds.
func (w tenants) startBystander() func() {
	call := w.Ref("Tenant/bystander").Start(w.t.Context(), "wait", nil)
	synctest.Wait()
	return func() {
		if err := call.Wait(w.t.Context(), nil); err != nil {
			w.t.Errorf("the bystander: %v", err)
		}
	}
}

func (w tenants) leakAndEnd(kib int) {
	w.call("leaker", "leak", kib)
	_ = w.try("leaker", "abort", nil) // it always fails
	synctest.Wait()
}

func (w tenants) fetch(path string) error {
	_, err := w.Runtime.Fetch(w.t.Context(), w.Source.Program.Load(),
		&js.Request{Method: "GET", URL: "http://site" + path})
	return err
}

func (w tenants) readMiB() int {
	synctest.Wait()
	return w.Runtime.Memory().Bytes["isolates"] >> 20
}

// It is not parallel, because it changes the number of CPUs.
func TestObjectsSpreadOverOneIsolatePerCPU(t *testing.T) {
	slowtest.Only(t)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(16))
	for _, c := range []struct{ memoryMiB, budgetMiB, want int }{
		{128, 8 << 10, 16}, {128, 256, 8}, {8, 256, 8},
	} {
		synctest.Test(t, func(t *testing.T) {
			cfg := js.Config{Memory: c.memoryMiB << 20, Budget: c.budgetMiB << 20}
			w := tenants{jstest.NewWith(t, cfg, jstest.NewProgram(tenantCode)), t}
			for i := range 400 { // all lanes get one, except once in ten billion runs
				w.call(i, "keep", 0)
			}
			if got := w.Runtime.Isolates().Open; got != c.want {
				t.Errorf("%+v: got %d isolates", c, got)
			}
		})
	}
}

func TestIsolatesComeAndGoWithTheirObjects(t *testing.T) {
	slowtest.Only(t)
	withTenants(t, 256, func(w tenants) {
		for i := range 40 {
			w.call(i, "keep", 512)
		}
		if s := w.Runtime.Isolates(); s.Open < 3 || s.Instances != 40 || w.readMiB() < 20 {
			t.Errorf("%d MiB in %+v", w.readMiB(), s)
		}
		<-time.After(3 * time.Minute)
		if s := w.Runtime.Isolates(); s.Open != 1 || w.readMiB() > 5 {
			t.Errorf("without objects: %d MiB in %+v", w.readMiB(), s)
		}
	})
}

func TestAnIdleInstanceEndsWithItsActivation(t *testing.T) {
	withTenants(t, 256, func(w tenants) {
		w.call("idle", "keep", 1)
		if s := w.Runtime.Isolates(); s.Instances != 1 {
			t.Errorf("with an activation: %+v", s)
		}

		w.Move()
		synctest.Wait()
		if s := w.Runtime.Isolates(); s.Instances != 0 {
			t.Errorf("without an activation: %+v", s)
		}
	})
}

func TestIdleInstancesLeaveFirst(t *testing.T) {
	withTenants(t, 16, func(w tenants) {
		defer w.startBystander()()
		w.call("timer", "hold", 1)
		for i := range 60 {
			<-time.After(100 * time.Millisecond)
			w.call("hot", "keep", 1)
			w.call(i, "keep", 512)
			if w.readMiB() > 12 {
				w.t.Fatalf("the isolates have %d MiB", w.readMiB())
			}
		}
		for key, want := range map[string]string{"timer": "2", "hot": "61", "0": "1"} {
			if got := w.call(key, "keep", 1); got != want {
				t.Errorf("%s has %s buffers, want %s", key, got, want)
			}
		}
	})
}

func TestObjectsMayGrowAfterTheirPlacement(t *testing.T) {
	withTenants(t, 256, func(w tenants) {
		defer w.startBystander()()
		for _, kib := range []int{0, 512} {
			for i := range 50 {
				w.call(i, "keep", kib)
			}
		}
	})
}

func TestNewInstancesWaitForRoomAndAreRefused(t *testing.T) {
	withTenants(t, 16, func(w tenants) {
		var err error
		for i := 0; err == nil && i < 40; i++ {
			err = w.try(i, "hold", 512)
		}
		e, _ := errors.AsType[*actor.Error](err)
		if e == nil || !e.Overloaded || e.Outcome != actor.DidNotRun {
			t.Errorf("got %#v", err)
		}
		if err := w.fetch("/?0"); err != nil {
			t.Errorf("a small request: %v", err)
		}
		<-time.After(25 * time.Second) // the timers end while the next call waits
		w.call("late", "keep", 1)
	})
}

func TestInstancesCannotGrowFarBeyondTheBudget(t *testing.T) {
	withTenants(t, 16, func(w tenants) {
		for i := range 16 {
			w.call(i, "hold", 512)
		}
		for i := 0; w.try(i%16, "keep", 512) == nil; i++ {
			if w.readMiB() > 24 {
				w.t.Fatalf("the isolates have %d MiB", w.readMiB())
			}
		}
	})
}

func TestALeakerResetsItsNeighboursOnlyOnce(t *testing.T) {
	withTenants(t, 256, func(w tenants) {
		offend := func() {
			for i := 0; i < 100 && w.try("leaker", "leak", 256) == nil; i++ {
				w.call("neighbour", "hold", 16)
			}
		}
		offend()
		w.Source.Program.Store(jstest.NewProgram(tenantCode))
		defer w.startBystander()()
		for range 3 {
			offend()
		}
		if got := w.Runtime.Isolates().Culprits; !slices.Equal(got, []string{"Tenant/leaker"}) {
			t.Errorf("the culprits are %q", got)
		}
	})
}

func TestManyLeakersResetTheirNeighboursOnlyOnce(t *testing.T) {
	slowtest.Only(t)
	withTenants(t, 256, func(w tenants) {
		offend := func() {
			for i := range 12 {
				w.call(i, "hold", 0)
			}
			for i := 0; i < 72 && w.try(i%12, "hold", 256) == nil; i++ {
			}
		}
		offend()
		synctest.Wait()
		defer w.startBystander()()
		offend()
		if w.Runtime.Broken() != 1 {
			t.Errorf("%d isolates have broken", w.Runtime.Broken())
		}
	})
}

func TestKnownLeakersCannotKeepOthersOut(t *testing.T) {
	withTenants(t, 16, func(w tenants) {
		for i := range 2 {
			if w.try(i, "keep", tooMuch) == nil {
				w.t.Fatal("the isolate has not broken")
			}
		}
		defer w.startBystander()()
		w.call(0, "hold", 6500)
		w.call(1, "hold", 6000)
		w.call("newcomer", "keep", 1)
		if got := w.call(1, "keep", 1) + w.call(0, "keep", 1); got != "21" {
			t.Errorf("the smaller and the larger leaker have %s buffers", got)
		}
	})
}

// A share ends with its instance, so no break names such a leaker.
func TestALeakerThatKeepsEndingIsSeparated(t *testing.T) {
	withTenants(t, 256, func(w tenants) {
		w.call("neighbour", "keep", 1)
		for range 32 {
			w.leakAndEnd(256)
		}

		if w.call("leaker", "where", nil) == w.call("neighbour", "where", nil) {
			w.t.Error("the leaker still shares an isolate")
		}
		if !strings.Contains(w.Log(), "keeps leaving memory") || w.Runtime.Broken() > 0 {
			w.t.Errorf("%d isolates have broken, or the leaker is not named", w.Runtime.Broken())
		}
	})
}

func TestAReplacedIsolateCannotKeepOthersOut(t *testing.T) {
	withTenants(t, 16, func(w tenants) {
		w.call("neighbour", "hold", 1) // it keeps the isolate open
		w.leakAndEnd(3200)
		w.leakAndEnd(3200)

		// Only the next step finds the leak. Until then the isolate takes new objects unless it is
		// full, and on V8 its size varies from run to run.
		w.call("neighbour", "keep", 1)
		if !strings.Contains(w.Log(), "keeps leaving memory") {
			w.t.Fatal("the isolate is not replaced")
		}

		w.call("large", "hold", 6000)
		w.call("newcomer", "keep", 1)
		if got := w.call("large", "keep", 1); got != "2" {
			w.t.Errorf("an object of another isolate has %s buffers", got)
		}
	})
}

func TestATimeoutSignalPreventsNoEviction(t *testing.T) {
	withTenants(t, 16, func(w tenants) {
		w.call("timer", "hold", 1)
		w.call("timer", "limit", 1)
		for i := range 30 {
			w.call(i, "limit", 512)
		}
		if got := w.call("timer", "keep", 1); got != "3" {
			t.Errorf("the object with a timer has %s buffers", got)
		}
	})
}

func TestOnlyTheCulpritsAlarmCountsABreak(t *testing.T) {
	withTenants(t, 256, func(w tenants) {
		w.call("culprit", "plan", tooMuch)
		<-time.After(time.Second)
		w.call("healthy", "plan", 1)
		<-time.After(10 * time.Second)
		got := w.call("culprit", "retries", nil) + w.call("healthy", "retries", nil)
		if failed := strings.Count(w.Log(), "an alarm failed"); got != "10" || failed != 2 {
			t.Errorf("after %d failures, the counts are %s", failed, got)
		}
		<-time.After(6 * time.Second) // the second runs end
	})
}

func TestNewCodeDoesNotCountAgainstAnAlarm(t *testing.T) {
	withTenants(t, 256, func(w tenants) {
		w.call("a", "plan", 1)
		<-time.After(time.Second)
		w.Source.Program.Store(jstest.NewProgram(tenantCode))
		w.call("a", "keep", 1)
		<-time.After(10 * time.Second)
		if got := w.call("a", "retries", nil); got != "0" || !strings.Contains(w.Log(), "updated") {
			t.Errorf("the count is %s", got)
		}
	})
}

func TestARouteThatBrokeAnIsolateRunsApart(t *testing.T) {
	withTenants(t, 256, func(w tenants) {
		first, other := w.fetch(fmt.Sprint("/large?", tooMuch)), make(chan error)
		go func() { other <- w.fetch("/wait") }()
		synctest.Wait()
		second := w.fetch(fmt.Sprint("/large?", tooMuch+1))
		if err := <-other; first == nil || second == nil || err != nil {
			t.Errorf("the culprits: %v, %v; the other request: %v", first, second, err)
		}
	})
}

func TestASlowLeakInTheWorkerFailsNoRequest(t *testing.T) {
	slowtest.Only(t)
	withTenants(t, 256, func(w tenants) {
		for range 100 {
			if err := w.fetch("/?256"); err != nil || w.readMiB() > 9 {
				w.t.Fatalf("with %d MiB: %v", w.readMiB(), err)
			}
		}
	})
}

func TestAHeavyWorkerIsToldOfV8Once(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		p := jstest.NewProgram(tenantCode)
		p.CPU = 1100 * time.Millisecond
		w := tenants{jstest.NewWith(t, js.Config{}, p), t}

		for i, want := range []int{0, 1, 1} {
			if js.OnV8 {
				want = 0
			}
			if w.try(i, "compute", 1e15) == nil {
				t.Fatal("the loop has ended")
			}
			if got := strings.Count(w.Log(), "pass --engine v8 to dev"); got != want {
				t.Fatalf("%d warnings after %d steps:\n%s", got, i+1, w.Log())
			}
		}
	})
}

func TestASlowObjectIsSeparated(t *testing.T) {
	slowtest.Only(t)
	rounds := 1e7
	if js.OnV8 {
		rounds = 3e8
	}
	for method, stays := range map[string]string{"keep": "neighbour", "hold": "slow"} {
		synctest.Test(t, func(t *testing.T) {
			w := newTenants(t, 256)
			first := w.call("neighbour", "where", nil)
			w.call("slow", method, 1)
			for i := 0; w.call("slow", "where", nil) == w.call("neighbour", "where", nil); i++ {
				w.call("slow", "compute", rounds)
				if i == 60 {
					t.Fatalf("after %s, they still share an isolate", method)
				}
			}
			if w.call(stays, "where", nil) != first {
				t.Errorf("after %s, the %s object has moved", method, stays)
			}
		})
	}
}

func TestTheHolderOfAnIsolateIsNamed(t *testing.T) {
	slowtest.Only(t)
	w := newTenants(t, 256)
	defer w.Runtime.Close()
	ended := make(chan error, 1)
	go func() { ended <- w.try("looper", "compute", 1e15) }()
	for !slices.Equal(w.Runtime.Isolates().Holders, []string{"Tenant/looper of test"}) {
		select {
		case err := <-ended:
			t.Fatalf("it was never named: %v", err)
		case <-time.After(100 * time.Millisecond):
		}
	}
}
