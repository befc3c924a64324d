package js_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// pushPath is the way of polls and answers from a request to its object.
type pushPath struct {
	inFlight atomic.Int64
	calls    atomic.Int64 // all that the request has made, pushes or not
	// fault replaces each push, which send makes. Its argument begins with 'p' in a poll.
	fault atomic.Pointer[func(arg []byte, reply *codec.SharedRaw, send func() error) error]
}

func (p *pushPath) setFault(f func(arg []byte, reply *codec.SharedRaw, send func() error) error) {
	p.fault.Store(&f)
}

type pushRef struct {
	actor.Ref
	path *pushPath
}

func (r pushRef) Start(ctx context.Context, method string, arg any,
	opts ...actor.CallOption) *actor.Pending {
	r.path.calls.Add(1)
	return r.Ref.Start(ctx, method, arg, opts...)
}

func (r pushRef) Call(ctx context.Context, method string, arg, reply any,
	opts ...actor.CallOption) error {
	r.path.calls.Add(1)
	send := func() error { return r.Ref.Call(ctx, method, arg, reply, opts...) }
	if method != "ringfence_push" {
		return send()
	}
	r.path.inFlight.Add(1)
	defer r.path.inFlight.Add(-1)
	if f := r.path.fault.Load(); f != nil {
		return (*f)(arg.(codec.SharedRaw)[5:], reply.(*codec.SharedRaw), send)
	}
	return send()
}

var errCut = errors.New("the connection is cut")

// withPushPath is withPeers with a budget, or else 0, and with faults.
func withPushPath(t *testing.T, budget int, test func(site, *pushPath)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p, path := jstest.NewProgram(peerCode), new(pushPath)
		p.Compat.Date = "2026-11-01"
		var w *jstest.World
		w = jstest.NewWith(t, js.Config{Isolates: 1, Budget: budget,
			NodeObjects: func(id actor.ID) actor.Ref {
				return pushRef{w.Object.Object(id.Class, id.Key), path}
			}}, p)
		s := site{t, w.Runtime, p, w}
		test(s, path)
		s.wantNoSessions()
	})
}

// goIs runs is in the background, and returns once the request waits.
func (s site) goIs(requests *sync.WaitGroup, body, want string) {
	requests.Go(func() { s.is(body, want) })
	synctest.Wait()
}

func TestLostPushesNeitherLoseNorRepeatCallbacks(t *testing.T) {
	withPushPath(t, 0, func(s site, path *pushPath) {
		var pushes atomic.Int64
		path.setFault(func(_ []byte, _ *codec.SharedRaw, send func() error) error {
			switch pushes.Add(1) % 5 {
			case 1:
				return errCut
			case 3:
				return errors.Join(send(), errCut)
			}
			return send()
		})
		s.is(`const seen = [], sum = await `+room+`.run(`+"`"+`const all = []
			for (let i = 0; i < 200; i++) { all.push(a(i)); if (i % 3 === 0) await scheduler.wait(5) }
			return (await Promise.all(all)).reduce((x, y) => x + y)`+"`"+`, (n) => (seen.push(n),
				n))
			return [sum, seen.length, seen.every((n, i) => n === i)]`, `[19900,200,true]`)
	})
}

// A shard that leaves and comes back finds its old mailbox, which has had no acknowledgement.
func TestAnOldMailboxRepeatsNoCallback(t *testing.T) {
	withPushPath(t, 0, func(s site, path *pushPath) {
		var polls atomic.Int64
		path.setFault(func(arg []byte, reply *codec.SharedRaw, send func() error) (err error) {
			if arg[0] == 'p' && polls.Add(1) == 2 {
				*reply, err = actor.Marshal([]any{7.0, 1.0, []any{}, []any{}, false})
				return err
			}
			return send()
		})
		s.is(`let calls = 0
			await `+room+`.run("await a()", () => (calls++, scheduler.wait(500))); return calls`,
			"1")
	})
}

func TestADeadCallerIsGivenUpInTime(t *testing.T) {
	withPushPath(t, 0, func(s site, path *pushPath) {
		var request sync.WaitGroup
		s.goIs(&request, `await `+room+`.run("this.kept = a.dup(); return new Counter('its')", () =>
			1)
			await scheduler.wait(100_000); return 1`, "1")
		time.Sleep(2 * time.Second) // virtual
		path.setFault(func([]byte, *codec.SharedRaw, func() error) error { return errCut })
		time.Sleep(50 * time.Second)
		got := s.world.Call("Room/a", "run", `return [await this.kept().catch((e) => e.message),
			shared.log]`)
		if got != `["`+gone+`",["its"]]` {
			t.Errorf("after 50 s: %s", got)
		}
		request.Wait()
	})
}

func TestAnOwnerWithoutSessionsHoldsNoTargets(t *testing.T) {
	withPushPath(t, 0, func(s site, path *pushPath) {
		var request sync.WaitGroup
		s.goIs(&request, `await `+room+`.run("this.kept = a.dup()", new Counter("mine"))
			await scheduler.wait(25_000); return settle()`, `["mine"]`)
		path.setFault(func(_ []byte, reply *codec.SharedRaw, _ func() error) (err error) {
			*reply, err = actor.Marshal(false)
			return err
		})
		request.Wait()
	})
}

func TestAnObjectThatEndsDuringACallbackReleasesItsStubs(t *testing.T) {
	withPeers(t, func(s site) {
		s.is(`const slow = Object.assign(() => scheduler.wait(60_000),
			  { [Symbol.dispose]() { shared.log.push("slow") } })
			await `+room+`.run("a(); await scheduler.wait(100); ctx.abort()", slow).catch(() => {})
			return settle()`, `["slow"]`)
	})
}

func TestAStuckSubscriberLeavesRoomForTheOthers(t *testing.T) {
	slowtest.Only(t)
	withPushPath(t, 32<<20, func(s site, path *pushPath) {
		const subscribe = `const { promise, resolve } = Promise.withResolvers()
			await ` + room + `.run("this.%s = a.dup()", (text) => text ? 1 : resolve(1));
				return promise`
		var requests sync.WaitGroup
		s.goIs(&requests, fmt.Sprintf(subscribe, "stuck"), "1")
		s.goIs(&requests, fmt.Sprintf(subscribe, "well"), "1")
		path.setFault(func(_ []byte, reply *codec.SharedRaw, send func() error) error {
			if err := send(); err != nil || !bytes.Contains(*reply, []byte("stuck")) {
				return err
			}
			time.Sleep(20 * time.Second) // virtual
			return errCut
		})
		got := s.world.Call("Room/a", "run", `const text = "stuck".repeat(20_000)
			let refused = false
			for (let i = 0; i < 200; i++) {
			  this.stuck(text).catch(() => { refused = true })
			  await scheduler.wait(1)
			}
			return [refused, await this.well("x".repeat(1 << 20))]`)
		if got != "[true,1]" {
			t.Errorf("whether the one is refused, and the other's answer: %s", got)
		}
		path.fault.Store(nil)
		s.world.Call("Room/a", "run", `this.well(); setTimeout(() => this.stuck(), 25_000)`)
		requests.Wait()
	})
}

// No poll could carry such a callback, so it would block all later ones.
func TestACallbackHasTheSizeLimitOfACall(t *testing.T) {
	slowtest.Only(t)
	withPeers(t, func(s site) {
		s.is(`return `+room+`.run(`+"`"+`const body = new Uint8Array(16 << 20)
			return [await a(new Response(body), body).catch((e) => e.name), await a()]`+"`"+`, () =>
				1)`,
			`["RangeError",1]`)
	})
}

func TestAnEntrypointLivesWhileItHoldsStubsOfItsCaller(t *testing.T) {
	withPeers(t, func(s site) {
		const news = `const { promise, resolve } = Promise.withResolvers(); setTimeout(resolve,
			9000, "none");`
		s.is(news+`await ctx.exports.Back.run("a = a.dup(); setTimeout(() => a('late'), 5000)",
			resolve)
			return promise`, `"late"`)
		// It forwards the callbacks of a subscription.
		s.is(news+`await ctx.exports.Back.run("await env.Room.getByName('a').run(b, a)", resolve,
			  "this.kept = a.dup()")
			await scheduler.wait(5000); await `+room+`.run("await this.kept('news')")
			return promise`, `"news"`)
		s.is(`await ctx.exports.Back.run("a = a.dup(); setTimeout(() => a[Symbol.dispose](), 1000);" +
			  "setTimeout(() => shared.log.push('alive'), 2000)", () => 1)
			await scheduler.wait(3000); return settle()`, `[]`)
	})
}

func TestACallbackThatAnEntrypointKeepsEndsWithTheResponse(t *testing.T) {
	const keep = "this.kept = a.dup()"
	for name, body := range map[string]string{
		"alone":                 keep,
		"after waitUntil":       keep + "; ctx.waitUntil(scheduler.wait(1))",
		"with a target":         keep + "; return new Counter()",
		"in a chain":            keep + "; await ctx.exports.Back.run('" + keep + "', a)",
		"after a shared result": keep + "; await shared.ready",
	} {
		t.Run(name, func(t *testing.T) {
			withPeers(t, func(s site) {
				var requests sync.WaitGroup
				for range 20 {
					s.goIs(&requests, `shared.ready = scheduler.wait(5)
						await ctx.exports.Back.run("`+body+`", () => {})
						await scheduler.wait(20)
						setInterval(() => shared.ticks = (shared.ticks ?? 0) + 1, 100)
						return 1`, "1")
				}
				requests.Wait()
				synctest.Wait()
				if left := s.rt.CountSessions(); left != [3]int{} || s.rt.Requests() != 0 {
					s.t.Errorf("%v is left, with %d requests", left, s.rt.Requests())
				}

				time.Sleep(time.Minute) // virtual
				s.is(`return shared.ticks ?? 0`, "0")
			})
		})
	}
}

func TestAKeptEntrypointMayAwaitItsCallerInWaitUntil(t *testing.T) {
	withPeers(t, func(s site) {
		s.is(`shared.ready = scheduler.wait(2000)
			await ctx.exports.Back.run("a = a.dup(); ctx.waitUntil(shared.ready.then(a).then(" +
			  "(n) => shared.log.push(n)))", () => 7)
			await scheduler.wait(20)
			return 1`, "1")
		time.Sleep(3 * time.Second) // virtual
		synctest.Wait()
		if left := s.rt.CountSessions(); left != [3]int{} {
			s.t.Errorf("%v is left", left)
		}
		s.is(`return settle()`, "[7]")
	})
}

func TestExportsAndKeptEntrypointsAreCharged(t *testing.T) {
	withPeers(t, func(s site) {
		for peer, least := range map[string]int{room: 100 * 512,
			"ctx.exports.Back": 100 * 16 << 10} {
			var request sync.WaitGroup
			s.goIs(&request, `const all = []
				for (let i = 0; i < 100; i++) all.push(await `+peer+`.run("return () => 1"))
				await scheduler.wait(5000); return all.length`, "100")
			time.Sleep(time.Second) // virtual
			if got := int(s.rt.Memory().Bytes["calls"]); got < least {
				t.Errorf("%s: %d bytes are charged, want at least %d", peer, got, least)
			}
			request.Wait()
		}
	})
}

func TestSuccessiveCallbacksDoNotDeepenTheChain(t *testing.T) {
	slowtest.Only(t)
	rounds := fmt.Sprint(slowtest.Pick(100, 1000))
	// Each callback begins the next call, and returns before that.
	body := `return new Promise((resolve, reject) => {
		  const next = (n) => void (n === ` + rounds + ` ? resolve(n) :
		    env.Room.getByName("b").run("await a(b + 1)", next, n).catch(reject))
		  next(0)
		})`
	withEachPeer(t, "return peer.run(`"+body+"`)", rounds)
}

// A connection has room for 16,384 calls, which polls must not use up.
func TestManySubscribersLeaveRoomForOtherCalls(t *testing.T) {
	slowtest.Only(t)
	withPushPath(t, 0, func(s site, path *pushPath) {
		const subscribers, broadcasts, longPolls = 200, 10, 50
		s.rt.LeaveLongPolls(longPolls)
		var requests sync.WaitGroup
		for range subscribers {
			requests.Go(func() {
				s.is(fmt.Sprintf(`const seen = [], { promise, resolve } = Promise.withResolvers()
					await %s.run("(this.all ??= []).push(a.dup())", (n) =>
						{ if (seen.push(n) === %d) resolve() })
					await promise; return seen.every((n, i) => n === i)`, room, broadcasts), "true")
			})
		}
		time.Sleep(3 * time.Second) // virtual
		synctest.Wait()
		if path.inFlight.Load() > longPolls {
			t.Errorf("%d polls are in flight", path.inFlight.Load())
		}
		got := s.world.Call("Room/a", "run", fmt.Sprintf(`for (let i = 0; i < %d; i++) {
			  await Promise.all(this.all.map((f) => f(i)))
			} return this.all.length`, broadcasts))
		if !strings.HasPrefix(got, fmt.Sprint(subscribers)) {
			t.Errorf("the broadcasts: %s", got)
		}
		requests.Wait()
	})
}
