package js_test

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// hallCode runs each message, and the argument of run, as the body of an async function.
const hallCode = `import { DurableObject } from "cloudflare:workers"
const AsyncFunction = (async () => {}).constructor
export class Hall extends DurableObject {
  fetch() {
    const [client, socket] = Object.values(new WebSocketPair())
    if (this.listens) socket.accept()
    else this.ctx.acceptWebSocket(socket)
    return new Response(null, { status: 101, webSocket: client })
  }
  run(body, socket) {
    return new AsyncFunction("ctx", "env", "socket", "count", body).call(this, this.ctx, this.env,
      socket, (key) => this.ctx.storage.kv.put(key, (this.ctx.storage.kv.get(key) ?? 0) + 1))
  }
  webSocketMessage(socket, body) { return this.run(body, socket) }
  webSocketClose() { return this.run("count('closes')") }
}`

// hall is Hall/a on a cluster whose nodes share a Runtime.
type hall struct {
	*nodetest.Cluster
	t      *testing.T
	rt     *js.Runtime
	source *jstest.Source
}

func withHall(t *testing.T, nodes int, test func(hall)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := hall{t: t, source: new(jstest.Source)}
		h.source.Program.Store(jstest.NewProgram(hallCode))
		h.rt = js.New(js.Config{Source: h.source, Isolates: 1, Logger: slog.New(slog.DiscardHandler),
			Objects: func(id actor.ID) actor.Ref { return h.Client().Object(id.Class, id.Key) }})
		t.Cleanup(h.rt.Close)
		h.Cluster = nodetest.Start(t, nodes, h.rt.Class())
		test(h)
	})
}

func (h hall) deploy() {
	p := jstest.NewProgram(hallCode)
	h.source.Program.Store(p)
	h.rt.Keep([]*program.Program{p})
}

func (h hall) call(key, body string) (result any, err error) {
	ctx, cancel := context.WithTimeout(h.t.Context(), time.Minute)
	defer cancel()
	err = h.Client().Object("Hall", key).Call(ctx, "run", body, &result)
	return result, err
}

func (h hall) want(body, want string) {
	h.t.Helper()
	if got, err := h.call("a", body); err != nil || fmt.Sprint(got) != want {
		h.t.Errorf("%s: got %v, %v; want %s", body, got, err, want)
	}
}

func (h hall) connect() *nodetest.Socket {
	s, err := h.Connect(h.t.Context(), "Hall", "a", nil)
	if err != nil {
		h.t.Fatal(err)
	}
	return s
}

// ask sends a body that first answers "begun", and returns that answer or the code of the close.
func (h hall) ask(s *nodetest.Socket, body string) string {
	_ = s.Send(h.t.Context(), actor.Message{Text: "socket.send('begun'); " + body}) // see hear
	return h.hear(s)
}

func (h hall) hear(s *nodetest.Socket) string {
	ctx, cancel := context.WithTimeout(h.t.Context(), 40*time.Second)
	defer cancel()
	if m, err := s.Receive(ctx); err == nil {
		return m.Text
	} else if why, closed := s.Closed(); closed {
		return fmt.Sprint(why.Code)
	}
	return "nothing"
}

var disturbances = map[string]func(hall){
	"deployment": hall.deploy,
	"move":       func(h hall) { h.Move("Hall", "a") },
	"stop":       func(h hall) { h.Stop(h.Owner("Hall", "a")) },
	"kill":       func(h hall) { h.Kill(h.Owner("Hall", "a")) },
}

func TestSocketsCloseWhenWorkIsLost(t *testing.T) {
	slowtest.Only(t)
	works := map[string]string{"timeout": `setTimeout(() => {}, 3_600_000)`}
	if slowtest.Pick(false, true) {
		works["interval"] = `setInterval(() => {}, 100)`
		works["waitUntil"] = `ctx.waitUntil(new Promise(() => {}))`
		works["call"] = `env.Hall.getByName("a").run("setTimeout(() => {}, 3_600_000)")`
	}
	for work, body := range works {
		for name, disturb := range disturbances {
			t.Run(work+" "+name, func(t *testing.T) {
				withHall(t, 3, func(h hall) {
					before, sender := h.connect(), h.connect()
					h.ask(sender, body)
					after := h.connect()
					disturb(h)
					for _, s := range []*nodetest.Socket{before, sender, after} {
						if got := h.hear(s); got != "1012" {
							h.t.Errorf("a socket has got %s", got)
						}
					}
					if got := h.ask(h.connect(), ""); got != "begun" {
						h.t.Errorf("a new socket has got %s", got)
					}
					h.want(`await scheduler.wait(1000)
						return [ctx.getWebSockets().length, ctx.storage.kv.get("closes") ?? 0]`, "[1 0]")
				})
			})
		}
	}
}

func TestSocketsCloseWhenACrashEndsAHandler(t *testing.T) {
	withHall(t, 3, func(h hall) {
		s := h.connect()
		h.ask(s, `await new Promise((done) => { this.done = done })`)
		disturbances["kill"](h)
		if got := h.hear(s); got != "1012" {
			h.t.Error(got)
		}
	})
}

// The room is large enough for its marks to outlast the work.
func TestSocketsSurviveOnceWorkHasEnded(t *testing.T) {
	slowtest.Only(t)
	for name, disturb := range disturbances {
		t.Run(name, func(t *testing.T) {
			withHall(t, 3, func(h hall) {
				var all []*nodetest.Socket
				for range slowtest.Pick(20, 1000) {
					all = append(all, h.connect())
				}
				for range 3 {
					h.want(`AbortSignal.timeout(60_000); await scheduler.wait(1); return 1`, "1")
				}
				if name == "kill" {
					time.Sleep(5 * time.Second) // virtual: the longest time that marks linger
				}
				disturb(h)
				if name == "kill" {
					time.Sleep(6 * time.Second) // virtual: a message to a dead owner closes its socket
				}
				for i, s := range all {
					if got := h.ask(s, ""); got != "begun" {
						h.t.Fatalf("socket %d has got %s", i, got)
					}
				}
			})
		})
	}
}

func TestSocketsCloseAtAReset(t *testing.T) {
	for name, body := range map[string]string{
		"abort":       `ctx.abort()`,
		"later abort": `await scheduler.wait(10); ctx.abort()`,
		"section":     `await ctx.blockConcurrencyWhile(() => { throw new Error("no") })`,
	} {
		t.Run(name, func(t *testing.T) {
			withHall(t, 1, func(h hall) {
				s := h.connect()
				if _, err := h.call("a", body); err == nil {
					h.t.Error("the call has succeeded")
				}
				if got := h.hear(s); got != "1012" {
					h.t.Error(got)
				}
			})
		})
	}
}

func TestAWorkerMayKeepItsSockets(t *testing.T) {
	withHall(t, 3, func(h hall) {
		s := h.connect()
		h.ask(s, `setInterval(() => {}, 100)`) // sets the mark
		h.source.Update.Store(&program.Update{KeepsSockets: true})
		for _, disturb := range []func(hall){disturbances["kill"], hall.deploy, disturbances["move"],
			func(h hall) { _, _ = h.call("a", `ctx.abort()`) }} {
			disturb(h)
			time.Sleep(6 * time.Second) // virtual: the election, or the review of old instances
			if got := h.ask(s, `setInterval(() => {}, 100)`); got != "begun" {
				h.t.Fatal(got)
			}
		}
	})
}

// `secret put` and `deploy` often follow each other, with no event in between.
func TestADeferredUpdateDoesNotExtendTheTimeOfAListener(t *testing.T) {
	for _, first := range []time.Duration{0, 10 * time.Second} {
		t.Run(first.String(), func(t *testing.T) {
			withHall(t, 1, func(h hall) {
				h.want(`return this.listens = true`, "true")
				s := h.connect()
				for _, delay := range []time.Duration{first, time.Hour} {
					h.source.Update.Store(&program.Update{Delay: delay})
					h.deploy()
				}
				if got := h.hear(s); got != "1012" {
					h.t.Error(got)
				}
			})
		})
	}
}

func TestTheCloseOfAClientReachesNewCode(t *testing.T) {
	withHall(t, 1, func(h hall) {
		s := h.connect()
		h.ask(s, `await scheduler.wait(2000)`)
		h.deploy()
		if err := s.Close(h.t.Context(), 1000, ""); err != nil {
			h.t.Fatal(err)
		}
		h.want(`return ctx.storage.kv.get("closes")`, "1")
	})
}

func TestAStopWaitsOnlyForWorkThatCanEndInTime(t *testing.T) {
	slowtest.Only(t)
	for name, c := range map[string]struct {
		body, saved string
		seconds     int
		remedy      program.Remedy
	}{
		"timeout": {body: `setTimeout(() => count("n"), 8000)`, saved: "1", seconds: 8},
		"loop": {body: `(async () => { for (let i = 0; i < 30; i++) await scheduler.wait(500)
			count("n") })()`, saved: "1", seconds: 15},
		"cleared timeout": {body: `const t = setTimeout(() => {}, 20_000)
			setTimeout(() => { clearTimeout(t); count("n") }, 2000)`, saved: "1", seconds: 2},
		"late timeout": {body: `setTimeout(() => count("n"), 40_000)`, saved: "0",
			remedy: program.RemedyDrain},
		"interval": {body: `setInterval(() => setTimeout(() => {}, 1000), 100)`, saved: "0",
			remedy: program.RemedyNone},
	} {
		for _, nodes := range []int{1, 3} {
			t.Run(fmt.Sprint(name, " on ", nodes), func(t *testing.T) {
				if name != "loop" && name != "interval" {
					slowtest.Only(t)
				}
				withHall(t, nodes, func(h hall) {
					h.want(c.body+"; return 1", "1")
					owner, began := h.Owner("Hall", "a"), time.Now()
					h.Stop(owner)
					if int(time.Since(began).Seconds()) != c.seconds {
						h.t.Errorf("the stop has taken %v", time.Since(began))
					}
					h.Restart(owner)
					h.want(`return ctx.storage.kv.get("n") ?? 0`, c.saved)
					want := map[program.Remedy]uint64{}
					if c.remedy != "" {
						want[c.remedy] = 1
					}
					if got := h.rt.Progress()["test"].CutOff; fmt.Sprint(got) != fmt.Sprint(want) {
						h.t.Errorf("cut off: %v, want %v", got, want)
					}
				})
			})
		}
	}
}

// Each case makes a call every second while the owner stops.
func TestTimersDoNotHarmTheCallsOfAStop(t *testing.T) {
	slowtest.Only(t)
	for name, c := range map[string]struct {
		first, each   string
		stop, slowest time.Duration
	}{
		"endless loop": {first: `const tick = () => setTimeout(tick, 300); tick()`,
			stop: 25 * time.Second, slowest: time.Second / 2},
		"forgotten timeouts": {each: `setTimeout(() => {}, 10_000)`,
			stop: 25 * time.Second, slowest: time.Second / 2},
		"cleared timeouts": {each: `const t = setTimeout(() => {}, 10_000)
			await scheduler.wait(50); clearTimeout(t)`, stop: time.Second, slowest: time.Second / 2},
		"slow calls beside a timeout": {first: `setTimeout(() => {}, 23_000)`,
			each: `await scheduler.wait(8000)`, stop: 25 * time.Second, slowest: 21 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			withHall(t, 3, func(h hall) {
				h.want(c.first+"; return 1", "1")
				var calls sync.WaitGroup
				call := func() {
					calls.Go(func() {
						began := time.Now()
						h.want(c.each+"; return 1", "1")
						if time.Since(began) > c.slowest {
							h.t.Errorf("a call has taken %v", time.Since(began))
						}
					})
				}
				call()
				synctest.Wait()
				if took := repeatDuring(func() { disturbances["stop"](h) }, call); took > c.stop {
					h.t.Errorf("the stop has taken %v", took)
				}
				calls.Wait()
			})
		})
	}
}

// A client that comes back after lost work sends several messages at once, and the object that it
// wakes sets an alarm to recover. In workerd the messages come first.
func TestFirstMessagesPrecedeAnAlarmThatIsDueAtOnce(t *testing.T) {
	const code = `import { DurableObject } from "cloudflare:workers"
	export class Hall extends DurableObject {
	  heard = []
	  async fetch() {
	    const [client, socket] = Object.values(new WebSocketPair())
	    this.ctx.acceptWebSocket(socket)
	    await this.ctx.storage.setAlarm(Date.now() + %d)
	    return new Response(null, { status: 101, webSocket: client })
	  }
	  run() {}
	  webSocketMessage(socket, text) { this.heard.push(text) }
	  alarm() { this.ctx.getWebSockets().forEach((s) => s.send("heard " + this.heard)) }
	}`
	for name, c := range map[string]struct {
		delay  int // ms
		called bool
		want   string
	}{
		"asleep":          {1, false, "heard a,b"},
		"woken by a call": {1, true, "heard a,b"},
		"a later alarm":   {30, false, "heard a"},
	} {
		t.Run(name, func(t *testing.T) {
			withHall(t, 1, func(h hall) {
				t := h.t
				h.source.Program.Store(jstest.NewProgram(fmt.Sprintf(code, c.delay)))
				if c.called {
					h.want("", "<nil>")
				}
				s := h.connect()
				for _, text := range []string{"a", "b"} {
					time.Sleep(20 * time.Millisecond)
					if err := s.Send(t.Context(), actor.Message{Text: text}); err != nil {
						t.Fatal(err)
					}
				}
				if got := h.hear(s); got != c.want {
					t.Errorf("got %q, want %q", got, c.want)
				}
			})
		})
	}
}
