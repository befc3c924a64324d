package js_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// dialerCode logs what each end of a socket hears. A message that begins with ! is code.
const dialerCode = `import { DurableObject } from "cloudflare:workers"
const AsyncFunction = (async () => {}).constructor, headers = { upgrade: "websocket" }
async function dial(stub, query = "", init) {
  const response = await stub.fetch("http://p/?" + query, { headers, ...init })
  const ws = response.webSocket
  if (!ws) return [response.status, (await response.text()).length]
  ws.accept()
  ws.onclose = e => console.log("near closed", e.code)
  ws.ask = data => new Promise(ok => { ws.onmessage = e => ok(e.data); ws.send(data) })
  return ws
}
export class Peer extends DurableObject {
  run(body) {
    return new AsyncFunction("env", "ctx", "dial", "peer", body)
      .call(this, this.env, this.ctx, dial, name => this.env.Peer.getByName(name))
  }
  alarm() { return dial(this.env.Peer.getByName("b")).then(ws => ws.send("alarm")) }
  async fetch(request) {
    const query = new URL(request.url).search.slice(1), [webSocket, own] = new WebSocketPair()
    console.log("far upgrade")
    if (query === "loop") return this.env.Peer.get(this.ctx.id).fetch(request)
    if (query === "throw") throw new RangeError("no")
    if (query === "slow") await scheduler.wait(1000)
    if (query === "asks") await (this.asked ??= Promise.withResolvers()).promise
    if (+query) return new Response("x".repeat(query), { status: 403 })
    this.ctx.acceptWebSocket(own)
    return new Response(null, { status: 101, webSocket })
  }
  async webSocketMessage(ws, text) {
    console.log("far heard", text.slice(0, 9))
    ws.send(text[0] === "!" ? await this.run(text.slice(1)) : text)
  }
  webSocketClose(ws, code) { console.log("far closed", code) }
}
export default {
  fetch: (request, env) => env.Peer.getByName("b").fetch(request),
  async scheduled(_, env) {
    const ws = await dial(env.Peer.getByName("b"))
    await ws.ask("cron")
    ws.send("last") // the run ends, although the socket is open
  },
}`

type dialers struct{ site }

func newDialerProgram() *program.Program {
	p := jstest.NewProgram(dialerCode)
	p.External = []binding.Binding{{Kind: binding.Service, Name: "SELF", Target: p.Worker}}
	return p
}

// withDialers checks in the end that no socket holds memory.
func withDialers(t *testing.T, test func(dialers)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newDialerProgram()
		w := jstest.NewWith(t, js.Config{Isolates: 1, Budget: 32 << 20}, p)
		test(dialers{site{t, w.Runtime, p, w}})
		w.Move()
		time.Sleep(time.Minute)
		if m := w.Runtime.Memory().Bytes; m["sockets"]+m["bodies"]+w.Runtime.Requests() != 0 {
			t.Errorf("%d requests are left, with %v", w.Runtime.Requests(), m)
		}
	})
}

// gives runs a body in Peer/a, and wants a part of its result.
func (p dialers) gives(body, want string) {
	p.t.Helper()
	if got := p.world.Call("Peer/a", "run", body); !strings.Contains(got, want) {
		p.t.Errorf("%s\n got %.300s\nwant %s", body, got, want)
	}
}

const dialB = `this.ws = await dial(peer("b")); `

func TestAllCodeOpensSocketsToObjects(t *testing.T) {
	withDialers(t, func(p dialers) {
		p.gives(dialB+`return (await this.ws.ask("x".repeat(2e6))).length`, "2000000")
		p.gives(`this.ws.close(4001)`, "null")
		p.logged("closed 4001", 2)
		p.gives(`return (await dial(env.SELF)).ask("service")`, `"service"`)
		p.gives(`return (await dial(peer("a"))).ask("self")`, `"self"`)
		p.gives(dialB+`return this.ws.ask('!return (await dial(peer("a"))).ask("cycle")')`,
			`"cycle"`)
		p.gives(`await ctx.storage.setAlarm(Date.now() + 1000)`, "null")
		p.world.Advance(2 * time.Second)
		p.logged("far heard alarm", 1)
		out, err := p.rt.Event(p.t.Context(), p.program, &program.Event{Handler: program.Scheduled})
		if err != nil || out.Failure != nil {
			p.t.Error(out.Failure, err)
		}
		p.logged("far heard last", 1)
		p.logged("far closed 1006", 1)
	})
}

func TestCallsDoNotOvertakeAnUpgrade(t *testing.T) {
	withDialers(t, func(p dialers) {
		p.gives(`const b = peer("b"), count = () => b.run("return ctx.getWebSockets().length")
			const all = await Promise.all([dial(b), count(), dial(b), count()])
			return [all[1], all[3]]`, "[1,2]")

		// The answer may depend on a later call.
		p.gives(`const b = peer("c"), ws = dial(b, "asks")
			await b.run("(this.asked ??= Promise.withResolvers()).resolve()")
			return (await ws).ask("open")`, `"open"`)
	})
}

func TestUpgradesOfAnObjectThatFail(t *testing.T) {
	withDialers(t, func(p dialers) {
		p.gives(`return dial(peer("b"), 5)`, "[403,5]")
		p.gives(`return dial(peer("b"), 2e5)`, "[403,200000]")
		p.gives(`return dial(peer("b"), "throw").catch(String)`, "RangeError: no")
		p.gives(`return dial(peer("b"), "loop").catch(String)`, "64")
		p.gives(`return ctx.storage.transaction(() => dial(peer("b"), 5))`, "[403,5]")
		p.gives(`return dial(peer("b"), "slow", { signal: AbortSignal.timeout(9) }).catch(String)`,
			"TimeoutError")
		p.world.Advance(2 * time.Second)
		p.logged("far closed 1001", 1)
		if n := p.rt.Memory().Bytes["sockets"]; n != 0 {
			p.t.Errorf("sockets hold %d bytes", n)
		}
	})
}

func TestSocketsOfAnObjectCountInTheBudget(t *testing.T) {
	slowtest.Only(t)
	withDialers(t, func(p dialers) {
		p.gives(`const all = Array.from({ length: 3000 }, () => dial(peer("b"), 1))
			return Promise.all(all).catch(String).finally(() => Promise.allSettled(all))`,
			"cannot hold more data")
		p.gives(dialB+`return this.ws.ask("again")`, `"again"`)
	})
}

func TestASocketToAnObjectWaitsForTheWritesOfItsObject(t *testing.T) {
	withDialers(t, func(p dialers) {
		// A hold stops all commits, but an event without writes needs none.
		for _, step := range [][2]string{{dialB, "far upgrade"},
			{`this.ws.send("x")`, "far heard"}} {
			p.world.Hold()
			go p.world.Call("Peer/a", "run", `ctx.storage.put("k", Math.random()); `+step[0])
			p.logged(step[1], 0)
			p.world.Release()
			p.logged(step[1], 1)
		}
		p.world.FailCommit()
		p.world.Call("Peer/a", "run", `ctx.storage.put("k", 1); this.ws.send("lost"); `+dialB)
		time.Sleep(10 * time.Second)
		p.logged("far closed 1012", 1)
		p.logged("far heard", 1)
		p.logged("far upgrade", 1)
	})
}

func TestEachEndHearsOfTheOthersReset(t *testing.T) {
	withDialers(t, func(p dialers) {
		p.gives(dialB+`this.ws.send("!ctx.abort()")`, "null")
		p.logged("near closed 1012", 1)
		p.gives(dialB, "null")
		p.world.Call("Peer/a", "run", `ctx.abort()`)
		p.logged("far closed 1012", 1)

		p.gives(dialB, "null")
		next := newDialerProgram()
		next.Version = "2"
		p.world.Source.Program.Store(next)
		p.rt.Keep([]*program.Program{next})
		p.gives(`return typeof this.ws`, "undefined")
		p.logged("far closed 1012", 2)
	})
}

func TestTheHandlerOfAMessageStaysOutOfItsSendersCriticalSection(t *testing.T) {
	withDialers(t, func(p dialers) {
		p.gives(dialB+`let answer
			await ctx.blockConcurrencyWhile(async () => {
				this.blocked = true
				answer = this.ws.ask('!return peer("a").run("return String(this.blocked)")')
				await scheduler.wait(1000)
				this.blocked = false
			})
			return answer`, `"false"`)
	})
}
