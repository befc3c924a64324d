package js_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/kit"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// leavingCode prepares one way out, and uses it after a second. Each arrival is logged or refused.
const leavingCode = `import { DurableObject, RpcTarget, WorkerEntrypoint } from "cloudflare:workers"
import { connect } from "cloudflare:sockets"
const hear = () => console.log("<arrived>"), far = (env) => env.Far.getByName("b")
const dial = (env, path) =>
  far(env).fetch("http://far/" + path, { headers: { upgrade: "websocket" } })
class Ear extends RpcTarget { hear() { hear() } }
class Agent extends RpcTarget {
  constructor(env) { super(); this.env = env }
  act(way) { return act(this.env, way) }
}
const ways = {
  call: (env) => () => far(env).hear(),
  stubFetch: (env) => () => far(env).fetch("http://far/hear"),
  stub: async (env) => { const ear = await env.SELF.ear(); return () => ear.hear() },
  upgrade: (env) => () => dial(env, "hear"),
  message: async (env) => {
    const { webSocket } = await dial(env, "")
    webSocket.accept()
    return () => { webSocket.send("x"); return scheduler.wait(60e3) }
  },
  service: (env) => () => env.SELF.hear(),
  serviceFetch: (env) => () => env.SELF.fetch("http://self/"),
  fetch: () => () => fetch("http://a.test/").catch(() => {}),
  tcp: () => () => connect("a.test:7").opened.catch(() => {}),
  email: (env) => () => env.EMAIL.send({ from: "app@a.test", to: "ann@b.test", subject: "Hi",
    text: "Hello" }).catch(() => {}),
  cache: () => () => caches.default.delete("http://a.test/").then(hear),
  store: (env) => () => env.KV.put("k", "v"),
}
async function act(env, way) {
  const [first, ...rest] = way.split(" ")
  if (first === "inService") return env.SELF.act(rest.join(" "))
  if (first === "inTarget") return (await env.SELF.agent()).act(rest.join(" "))
  if (first === "inWaitUntil") return env.SELF.actLater(rest.join(" "))
  const leave = await ways[way](env)
  await scheduler.wait(1000)
  await leave()
}
export class Near extends DurableObject {
  act(way) { return act(this.env, way) }
  plan(way) { this.way = way; return this.ctx.storage.setAlarm(Date.now()) }
  alarm() { return this.way && act(this.env, this.way) }
}
export class Far extends DurableObject {
  hear() { hear() }
  fetch(request) {
    if (request.url.endsWith("hear")) return hear(), new Response()
    const [webSocket, own] = new WebSocketPair()
    this.ctx.acceptWebSocket(own)
    return new Response(null, { status: 101, webSocket })
  }
  webSocketMessage() { hear() }
}
export default class extends WorkerEntrypoint {
  scheduled({ cron }) { return act(this.env, cron) }
  act(way) { return act(this.env, way) }
  actLater(way) { this.ctx.waitUntil(act(this.env, way)) }
  ear() { return new Ear() }
  agent() { return new Agent(this.env) }
  hear() { hear() }
  fetch() { return hear(), new Response() }
}`

// leaving runs leavingCode.
type leaving struct {
	*jstest.World
	t       *testing.T
	refused refusedRequests
	store   fakeStore
	cancel  func() // ends the trigger's context, as the loss of its shard does
}

// fakeStore counts the attempts of calls.
type fakeStore struct {
	actor.Ref
	attempts atomic.Int32
	answer   func(context.Context) error // may be nil
}

func (s *fakeStore) Start(ctx context.Context, _ string, _ any,
	_ ...actor.CallOption) *actor.Pending {
	s.attempts.Add(1)
	return hosting.NewPending(fakeAnswer{s, ctx})
}

type fakeAnswer struct {
	store *fakeStore
	ctx   context.Context
}

func (a fakeAnswer) Wait(context.Context, any) error {
	if a.store.answer == nil {
		return nil
	}
	return a.store.answer(a.ctx)
}

// leaseHolder stands for the object of a trigger.
type leaseHolder struct{}

func (*leaseHolder) Wake(context.Context) error { return nil }

func withLeaving(t *testing.T, caller, way string, test func(*leaving)) {
	synctest.Test(t, func(t *testing.T) {
		l := &leaving{t: t}
		var lease seam.Lease
		newHolder := func(_ context.Context, s *actor.State) (*leaseHolder, error) {
			lease = hosting.Pages(s).(seam.Script).Lease()
			return new(leaseHolder), nil
		}
		findObject := func(id actor.ID) actor.Ref {
			if binding.IsStoreClass(id.Class) {
				return &l.store
			}
			return l.Ref(id.String())
		}

		p := jstest.NewProgram(leavingCode)
		p.External = []binding.Binding{{Kind: binding.Service, Name: "SELF", Target: p.Worker},
			{Kind: binding.KV, Name: "KV", Target: "kv"}}
		p.Local = []binding.Binding{{Kind: binding.SendEmail, Name: "EMAIL"}}
		l.World = jstest.NewWith(t, js.Config{Isolates: 1, Offline: &l.refused,
			NodeObjects: findObject, EmailRelay: new(mailRelay),
			EmailDomains: email.Domains{"a.test"}}, p, actor.Define("Holder", newHolder))
		l.Runtime.Keep([]*program.Program{p})

		switch caller {
		case "trigger":
			l.Call("Holder/a", "Wake", nil)
			var ctx context.Context
			ctx, l.cancel = context.WithCancel(t.Context())
			e := &program.Event{Handler: program.Scheduled, Name: way, Lease: lease}
			go func() { _, _ = l.Runtime.Event(ctx, p, e) }() // only its effects count
		case "method":
			go l.Call("Near/a", "act", way)
		case "alarm":
			l.Call("Near/a", "plan", way)
		}
		l.Advance(500 * time.Millisecond)
		test(l)
	})
}

// wantArrivals first gives everything time to arrive.
func (l *leaving) wantArrivals(want int) {
	l.t.Helper()
	l.Advance(2 * time.Minute)
	got := strings.Count(l.Log(), "<arrived>") + int(l.refused.Load()+l.store.attempts.Load())
	if got != want {
		l.t.Errorf("%d things have arrived, want %d", got, want)
	}
}

// pause lets the code's timer fire under a lease that nobody renews.
func (l *leaving) pause() {
	kit.DelayLease(l.Object, true)
	l.Advance(time.Second)
}

func forEachWayOut(t *testing.T, test func(*leaving)) {
	cases := [][2]string{{"trigger", "store"}, {"trigger", "inService inService call"},
		{"trigger", "inTarget fetch"}, {"method", "inService call"}, {"alarm", "call"}}
	for _, way := range []string{"call", "stubFetch", "stub", "upgrade", "message", "service",
		"serviceFetch", "fetch", "tcp", "email", "cache"} {
		cases = append(cases, [2]string{"trigger", way})
		if slowtest.Enabled {
			cases = append(cases, [2]string{"method", way}, [2]string{"alarm", "inService " + way})
		}
	}

	for _, c := range cases {
		t.Run(c[0]+" "+c[1], func(t *testing.T) {
			t.Parallel()
			withLeaving(t, c[0], c[1], test)
		})
	}
}

func TestNothingLeavesAFormerOwner(t *testing.T) {
	forEachWayOut(t, func(l *leaving) {
		l.pause()
		l.Move()
		l.wantArrivals(0)
	})
}

func TestLateLeaseOnlyDelaysWhatLeaves(t *testing.T) {
	forEachWayOut(t, func(l *leaving) {
		l.pause()
		kit.DelayLease(l.Object, false)
		l.wantArrivals(1)
	})
}

func TestWaitUntilOfAServiceOutlivesItsCallersLease(t *testing.T) {
	for _, caller := range []string{"trigger", "method"} {
		withLeaving(t, caller, "inWaitUntil inService call", func(l *leaving) {
			l.Move()
			l.wantArrivals(1)
		})
	}
}

func TestFormerOwnerRetriesNoCallOfAStore(t *testing.T) {
	withLeaving(t, "trigger", "store", func(l *leaving) {
		l.store.answer = func(context.Context) error {
			kit.DelayLease(l.Object, true)
			return &actor.Error{Code: actor.CodeOverloaded, Outcome: actor.DidNotRun,
				Overloaded: true}
		}
		l.Advance(2 * time.Second)
		l.store.answer = nil
		l.Move()
		l.wantArrivals(1)
	})
}

func TestFormerOwnerWithdrawsCallsThatItsClientHolds(t *testing.T) {
	withLeaving(t, "trigger", "store", func(l *leaving) {
		var isWithdrawn atomic.Bool
		l.store.answer = func(ctx context.Context) error {
			<-ctx.Done()
			isWithdrawn.Store(true)
			return ctx.Err()
		}
		l.Advance(2 * time.Second)
		l.Move()
		l.cancel()
		l.Advance(time.Second)
		if !isWithdrawn.Load() {
			l.t.Error("the client would send the call when the network heals")
		}
	})
}
