package js_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// sessionKinds has the ways in which Room/a can have stubs. Each marks the instance, and gives the
// request a stub to dispose.
var sessionKinds = map[string]string{
	"its target is held": `await ` + room + `.run("this.mark = 1; return new Counter()")`,
	"it holds a callback": `(await ` + room + `.run("this.mark = 1; this.kept = a.dup()", () => 1),
		{ [Symbol.dispose]: () => ` + room + `.run("this.kept[Symbol.dispose]()") })`,
}

// holdSession starts a request that has a session with Room/a for a time.
func (s site) holdSession(requests *sync.WaitGroup, kind string, d time.Duration) {
	s.goIs(requests, fmt.Sprintf(`const session = %s
		await scheduler.wait(%d); await session[Symbol.dispose](); return 1`,
		sessionKinds[kind], d.Milliseconds()), "1")
}

// wantMark checks whether an object still has the instance that was marked.
func (s site) wantMark(object string, want bool) {
	s.t.Helper()
	if got := s.world.Call(object, "run", `return "mark" in this`); got != fmt.Sprint(want) {
		s.t.Errorf("%s has its first instance: %s, want %v", object, got, want)
	}
}

func (s site) deferUpdate(delay time.Duration) {
	s.world.Source.Update.Store(&program.Update{Delay: delay})
	deploy(s.world, peerCode)
}

func (s site) wantProgress(want program.Progress) {
	s.t.Helper()
	synctest.Wait()
	if got := s.rt.Progress()["test"]; fmt.Sprint(got) != fmt.Sprint(want) {
		s.t.Errorf("progress: %v, want %v", got, want)
	}
}

func TestADeferredUpdateWaitsForStubs(t *testing.T) {
	for kind := range sessionKinds {
		t.Run(kind, func(t *testing.T) {
			withPeers(t, func(s site) {
				var request sync.WaitGroup
				s.holdSession(&request, kind, time.Minute)
				time.Sleep(5 * time.Second) // virtual

				s.deferUpdate(5 * time.Minute)
				time.Sleep(50 * time.Second)
				s.wantMark("Room/a", true)
				s.wantProgress(program.Progress{Older: 1})

				request.Wait()
				synctest.Wait()
				s.wantMark("Room/a", false)
				s.wantProgress(program.Progress{})
			})
		})
	}
}

func TestStubsThatOutlastTheDelayAreLostWork(t *testing.T) {
	for kind := range sessionKinds {
		t.Run(kind, func(t *testing.T) {
			withPeers(t, func(s site) {
				var request sync.WaitGroup
				s.goIs(&request, sessionKinds[kind]+`; await scheduler.wait(60_000); return 1`, "1")
				time.Sleep(2 * time.Second) // virtual

				s.deferUpdate(7 * time.Second)
				time.Sleep(7*time.Second + time.Millisecond)
				s.wantProgress(
					program.Progress{CutOff: map[program.Remedy]uint64{program.RemedyDelay: 1}})
				s.logged("stubs=true", 1)
				request.Wait()
			})
		})
	}
}

func TestAnObjectsOwnStubsDelayNoUpdate(t *testing.T) {
	withPeers(t, func(s site) {
		s.world.Call("Room/a", "run", `this.mark = new RpcStub(new Counter())`)
		s.deferUpdate(5 * time.Minute)
		s.wantMark("Room/a", false)
		s.wantProgress(program.Progress{})
	})
}

func TestStubsDelayNoHandOverAndNoStop(t *testing.T) {
	slowtest.Only(t)
	withPeersOnCluster(t, nil, func(s site, c *nodetest.Cluster) {
		for name, change := range map[string]func(){
			"hand-over": func() { c.Move("Room", "a") },
			"stop":      func() { c.Stop(c.Owner("Room", "a")) },
		} {
			var request sync.WaitGroup
			s.holdSession(&request, "its target is held", time.Minute)
			time.Sleep(5 * time.Second) // virtual

			began := time.Now()
			change()
			if took := time.Since(began); took > 5*time.Second {
				s.t.Errorf("the %s has taken %v", name, took)
			}
			request.Wait()
		}
	})
}

func TestStubsOutlastAQuietHourWhileTheirRequestLives(t *testing.T) {
	for kind := range sessionKinds {
		t.Run(kind, func(t *testing.T) {
			withPeers(t, func(s site) {
				var request sync.WaitGroup
				s.holdSession(&request, kind, time.Hour)
				time.Sleep(59 * time.Minute) // virtual
				s.wantMark("Room/a", true)
				request.Wait()
			})
		})
	}
}

func TestARequestKeepsAChainOfObjects(t *testing.T) {
	withPeers(t, func(s site) {
		s.is(`const c = await `+room+`.run("return env.Room.getByName('b').run(a)",
			  "return new Counter()")
			await scheduler.wait(3_600_000); return c.add(1)`, "2")
	})
}

func TestForgottenStubsKeepNoObjectForever(t *testing.T) {
	withPeers(t, func(s site) {
		const holds = `this.mark = await env.Room.getByName("%s").run("return new Counter()")
			this.entrypoint = await ctx.exports.Back.run(
			  "return env.Room.getByName('a').run('return new Counter()')")`
		s.world.Call("Room/a", "run", fmt.Sprintf(holds, "b"))
		s.world.Call("Room/b", "run", fmt.Sprintf(holds, "a"))
		s.wantMark("Room/a", true)
		s.wantMark("Room/b", true)

		time.Sleep(18 * time.Minute) // virtual
		s.wantMark("Room/a", false)
		s.wantMark("Room/b", false)
	})
}

func TestStubsPreventAnEviction(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := jstest.NewWith(t, js.Config{Memory: 8 << 20, Budget: 24 << 20, Isolates: 1},
			jstest.NewProgram(peerCode))
		s := site{t, w.Runtime, w.Source.Program.Load(), w}
		const grows = `this.data = new Uint8Array(500_000).fill(1); `

		var request sync.WaitGroup
		s.holdSession(&request, "its target is held", 5*time.Minute)
		time.Sleep(2 * time.Minute) // virtual
		for i := range 60 {
			w.Call(fmt.Sprint("Room/", i), "run", grows)
		}
		s.wantMark("Room/a", true)
		request.Wait()

		// Sending less would not help here, so the refusal names the cause.
		got := w.Call("Room/holder", "run", `this.all = []
			for (let i = 0; i < 100; i++) {
			  this.all.push(await env.Room.getByName("held" + i).run("`+grows+`return () => 1"))
			  await scheduler.wait(1500)
			}`)
		if !strings.Contains(got, "objects with open RPC stubs") {
			t.Errorf("the refusal: %s", got)
		}
	})
}

func TestStubsOutlastTheSeparationOfASlowObject(t *testing.T) {
	slowtest.Only(t)
	rounds := 1e7
	if js.OnV8 {
		rounds = 3e8
	}

	withPeers(t, func(s site) {
		s.is(fmt.Sprintf(`const open = (name) => env.Room.getByName(name).run("return new Counter()")
			const where = (name) => env.Room.getByName(name)
			  .run("return shared.id ??= Math.random()")
			const slow = await open("slow"), neighbour = await open("neighbour")
			await where("idle")
			for (let i = 0; i < 60 && await where("slow") === await where("idle"); i++) {
			  await slow.run("for (let i = 0; i < %g; i++);")
			  await scheduler.wait(1100)
			}
			return [await where("slow") === await where("idle"), await slow.add(1),
			  await neighbour.add(1)]`, rounds), `[false,2,2]`)
	})
}
