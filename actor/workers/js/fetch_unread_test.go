package js_test

import (
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// streamers adds to siteCode the ways in which an object gets a stream. A source has "pieces" of
// 100 KB, and then ends, or stays quiet if their number is negative.
const streamers = `
import { WorkerEntrypoint } from "cloudflare:workers"
const make = (pieces) => {
  let n = 0
  return new ReadableStream({
    pull(c) { n++ < Math.abs(pieces) ? c.enqueue(new Uint8Array(1e5)) : pieces > 0 && c.close() },
    cancel() { shared.cancelled = true },
  })
}
const quiet = () => new ReadableStream({ cancel() { shared.cancelled = true } })
const open = (pieces) => pieces ? make(pieces) : quiet()
Room.prototype.open = open
Room.prototype.relay = async function (pieces) {
  return this.env.Room.getByName("source").open(pieces)
}
Room.prototype.convert = async function (pieces) {
  return (await this.relay(pieces)).pipeThrough(new TransformStream())
}
shared.open = open
export class Back extends WorkerEntrypoint {
  open(pieces) { setInterval(() => {}, 1e6); return open(pieces) }
  fetch(request) { return this.env.Room.getByName("source").fetch(request) }
}`

const asksForStream = `"http://a/",
  { headers: { run: "return new Response(shared.open(" + pieces + "))" } }`

var waysToAStream = map[string]string{
	"fetch":           `(await room("source").fetch(` + asksForStream + `)).body`,
	"result":          `await room("source").open(pieces)`,
	"passed on":       `await room("middle").relay(pieces)`,
	"piped":           `await room("middle").convert(pieces)`,
	"through service": `(await env.BACK.fetch(` + asksForStream + `)).body`,
	"of a service":    `await env.BACK.open(pieces)`,
}

// withHolders is withNodes with a node's client for the Worker, as in a real process. Only that
// tells an object which object has called it through a service.
func withHolders(t *testing.T, nodes int, test func(site, *nodetest.Cluster)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var find func(id actor.ID) actor.Ref
		source := new(jstest.Source)
		source.Program.Store(jstest.NewProgram(siteCode))
		rt := js.New(js.Config{Source: source, Isolates: 1, Logger: slog.New(slog.DiscardHandler),
			Objects: func(id actor.ID) actor.Ref { return find(id) }})
		t.Cleanup(rt.Close)
		c := nodetest.Start(t, nodes, rt.Class())
		own := c.Client()
		if nodes > 1 { // the only node may restart
			own = c.Node(0).Client()
		}
		find = func(id actor.ID) actor.Ref { return own.Object(id.Class, id.Key) }
		test(site{t: t, rt: rt, program: source.Program.Load()}, c)
	})
}

// holdStream lets Room/a keep a stream as this.body, and then run some code.
func holdStream(s site, way string, pieces int, then string) {
	s.t.Helper()
	s.program.Code = append(s.program.Code, streamers...)
	s.program.External = []binding.Binding{
		{Kind: binding.Service, Name: "BACK", Target: s.program.Worker, Export: "Back"}}
	s.want(feeds(fmt.Sprintf(`const room = (name) => env.Room.getByName(name), pieces = %d
		const body = this.body = %s; %s`, pieces, waysToAStream[way], then)), "")
}

// wantShared looks in the isolates of the Worker and of the objects.
func wantShared(s site, name, want string) {
	s.t.Helper()
	s.is(fmt.Sprintf(`return shared.%s ??
		(await inside("return Response.json(shared.%[1]s ?? null)")).json()`,
		name), want)
}

// leave stops the only node, or else moves an object. It returns how long that took.
func leave(c *nodetest.Cluster, nodes int, key string) time.Duration {
	began := time.Now()
	if nodes == 1 {
		c.Stop(0)
	} else {
		c.Move("Room", key)
	}
	return time.Since(began)
}

func TestAnUnwantedBodyDelaysNoStopOrHandOver(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	try := func(way string, nodes int, key string, pieces int, then string) {
		t.Run(fmt.Sprint(way, nodes, key, pieces, then), func(t *testing.T) {
			withHolders(t, nodes, func(s site, c *nodetest.Cluster) {
				holdStream(s, way, pieces, then)
				time.Sleep(3 * time.Second)
				if took := leave(c, nodes, key); took > 2*time.Second {
					t.Errorf("it has taken %v", took)
				}
				time.Sleep(time.Second)
				s.wantCutOff(0, 0)
				if nodes == 1 {
					c.Restart(0)
				}
				wantShared(s, "cancelled", "true")
			})
		})
	}
	for way := range waysToAStream {
		try(way, 1, "", 1e9, "")
		try(way, 1, "", 0, "")
		if way != "of a service" {
			try(way, 3, "source", 1e9, "")
		}
	}
	try("fetch", 3, "source", 0, "")
	try("fetch", 3, "a", 0, "")
	try("fetch", 3, "source", 1e9, "await body.getReader().read()")
	try("fetch", 1, "", -1, "const r = body.getReader(); await r.read(); r.releaseLock()")
	try("fetch", 1, "", 1e9, "ctx.waitUntil(scheduler.wait(4000))")
	try("fetch", 1, "", 1e9, "setInterval(() => {}, 100)")
	try("fetch", 1, "", 1e9, "setTimeout(() => {}, 40_000)")
}

func TestABodyThatIsStillWantedKeepsItsGracePeriod(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	const count = `shared.bytes = (shared.bytes ?? 0) + `
	const whole = `new Response(body).bytes().then(b => ` + count + `b.length)`
	for name, then := range map[string]string{
		"slow reader": `(async () => { for await (const b of body) {
			` + count + `b.length; await scheduler.wait(300) } })()`,
		"interval": `const r = body.getReader()
			const read = () => r.read().then(b => ` + count + `(b.value?.length ?? 0))
			read(); setInterval(read, 300)`,
		"late interval": `const r = body.getReader()
			setInterval(() => r.read().then(b => ` + count + `(b.value?.length ?? 0)), 1000)`,
		"timeout":   `setTimeout(() => ` + whole + `, 3000)`,
		"waitUntil": `ctx.waitUntil(scheduler.wait(3000).then(() => ` + whole + `))`,
	} {
		for _, way := range []string{"fetch", "piped", "through service"} {
			t.Run(name+" "+way, func(t *testing.T) {
				withHolders(t, 3, func(s site, c *nodetest.Cluster) {
					holdStream(s, way, 6, then)
					c.Move("Room", "source")
					time.Sleep(20 * time.Second)
					wantShared(s, "bytes", "600000")
					s.wantCutOff(0, 0)
				})
			})
		}
	}
}

func TestAStoredBodyStaysReadableWhileOtherShardsMove(t *testing.T) {
	slowtest.Only(t)
	withHolders(t, 3, func(s site, c *nodetest.Cluster) {
		holdStream(s, "fetch", 6, "")
		c.Move("Room", "other")
		time.Sleep(10 * time.Second)
		s.want("return inside(`const all = await new Response(this.body).bytes()\n"+
			"return new Response(all.length)`)", "600000")
	})
}

func TestABodyThatTheWorkerIgnoresDelaysNoStop(t *testing.T) {
	for _, pieces := range []string{"0", "1e9"} {
		t.Run(pieces, func(t *testing.T) {
			withHolders(t, 1, func(s site, c *nodetest.Cluster) {
				s.program.Code = append(s.program.Code, streamers...)
				s.is(`await env.Room.getByName("source").open(`+pieces+`); return 1`, "1")
				if took := leave(c, 1, ""); took > 2*time.Second {
					t.Errorf("it has taken %v", took)
				}
			})
		})
	}
}

// holdFromHall lets Hall/b keep a stream of Hall/a, whose writer works until it is cancelled.
func holdFromHall(h hall, then string) {
	h.t.Helper()
	if _, err := h.call("b", `const body = this.body = await env.Hall.getByName("a").run(`+"`"+`
		const { readable, writable } = new TransformStream(), writer = writable.getWriter()
		const write = async () => { for (;;) await writer.write(new Uint8Array(1e5)) }
		ctx.waitUntil(write().catch(() => count("cancels")))
		this.old = true
		return readable`+"`); "+then); err != nil {
		h.t.Fatal(err)
	}
}

func TestAnUnwantedBodyClosesNoSocketOfItsSource(t *testing.T) {
	slowtest.Only(t)
	for _, name := range []string{"deployment", "move", "stop"} {
		t.Run(name, func(t *testing.T) {
			withHall(t, 3, func(h hall) {
				s := h.connect()
				holdFromHall(h, "")
				began := time.Now()
				disturbances[name](h)
				if got := h.ask(s, ""); got != "begun" || time.Since(began) > 3*time.Second {
					t.Errorf("the socket has got %s after %v", got, time.Since(began))
				}
				h.want(`return [this.old ?? false, ctx.storage.kv.get("cancels")]`, "[false 1]")
			})
		})
	}
}

func TestOnlyAWantedBodyDefersTheUpdateOfItsSource(t *testing.T) {
	slowtest.Only(t)
	for then, want := range map[string]string{
		"":                                      "false",
		"setInterval(() => {}, 100)":            "false",
		"setTimeout(() => {}, 3_600_000)":       "false",
		"setTimeout(() => {}, 40_000)":          "true",
		"ctx.waitUntil(scheduler.wait(40_000))": "true",
		"await body.getReader().read()":         "true", // its next event may go on
	} {
		t.Run(then, func(t *testing.T) {
			withHall(t, 1, func(h hall) {
				holdFromHall(h, then)
				h.source.Update.Store(&program.Update{Delay: 5 * time.Minute})
				h.deploy()
				time.Sleep(4 * time.Second)
				h.want(`return this.old ?? false`, want)
			})
		})
	}
}
