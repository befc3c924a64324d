package js_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js"
)

// busyCode has facets whose work outlasts its call.
const busyCode = `import { DurableObject, WorkerEntrypoint } from "cloudflare:workers"
const work = () => { for (let i = 0; i < 1e5; i++); }
const listen = (listener) => {
  const [client, server] = Object.values(new WebSocketPair())
  server.accept()
  server.addEventListener("message", ({ data }) => listener(server, data))
  return new Response(null, { status: 101, webSocket: client })
}
const dial = async (to) => {
  const { webSocket } = await to.fetch("http://f/", { headers: { Upgrade: "websocket" } })
  webSocket.accept()
  return webSocket
}
const ask = (env) => env.s.pass().then(() => "sent", () => "refused")

export class Own extends WorkerEntrypoint {
  work() { work() }
  ask() { return ask(this.env) }
  fetch() { return listen((socket) => socket.send("echo")) }
}
export class App extends DurableObject {
  calls = 0
  results = []
  count() { return ++this.calls }
  report() { return this.results.filter((result) => result === "sent").length }
  work() { work() }
  ask() { return ask(this.env) }
  fetch() { return listen(async (socket) => socket.send(await ask(this.env))) }
  find(where) {
    const { facets, exports } = this.ctx
    return { self: this, exports: exports.Own, outside: this.env.s,
      facet: facets.get("b", () => ({ class: exports.App })) }[where]
  }
  repeat(where, method) {
    setInterval(async () => this.results.push(await this.find(where)[method]()), 1000)
  }
  async chat(where) {
    const socket = await dial(this.find(where))
    socket.addEventListener("message", async () => this.results.push(await ask(this.env)))
    setInterval(() => socket.send("next"), 1000)
  }
}`

// newBusyPad returns a pad whose this.open(name) gives a facet. All of them share one child.
func newBusyPad(t *testing.T, limits string) pad {
	p := newLoadingPad(t, js.Config{})
	p.want(fmt.Sprintf(`const worker = env.LOADER.load({ compatibilityDate: "2026-06-01",
			mainModule: "main.js", modules: { "main.js": %q }, limits: %s,
			env: { s: ctx.exports.Service({}) } })
		this.open = (name) =>
			ctx.facets.get(name, () => ({ class: worker.getDurableObjectClass("App") }))
		this.stub = this.open("f")
		setInterval(() => {}, 10_000)`, busyCode, limits), "null")
	return p
}

func TestTimersOfALoadedFacetUseUpItsCPULimit(t *testing.T) {
	t.Parallel()
	for _, where := range []string{"self", "exports", "facet"} {
		synctest.Test(t, func(t *testing.T) {
			p := newBusyPad(t, "{ cpuMs: 300 }")
			p.want(`setInterval(() => this.open("other").count(), 10_000)
				await this.stub.repeat("`+where+`", "work")
				return this.stub.count()`, "1")
			time.Sleep(10 * time.Minute)

			// The stub reaches a new instance, and the neighbour has noticed nothing.
			p.want(`return [await this.stub.count(), await this.open("other").count() > 50]`,
				"[1,true]")
			if n := strings.Count(p.Log(), "used up limits.cpuMs"); n != 1 {
				t.Errorf("%s: %d lines tell of the limit: %s", where, n, p.Log())
			}
		})
	}
}

func TestCallsRenewTheCPULimitOfALoadedFacet(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newBusyPad(t, "{ cpuMs: 300 }")
		p.want(`await this.stub.repeat("self", "work")`, "null")
		for i := range 200 {
			time.Sleep(2 * time.Second)
			p.want(`return this.stub.count()`, fmt.Sprint(i+1))
		}
	})
}

func TestOnlyEventsFromOutsideRenewTheSubrequestsOfALoadedFacet(t *testing.T) {
	t.Parallel()
	for call, want := range map[string]string{
		`repeat("self", "ask")`:    "4",
		`repeat("exports", "ask")`: "2", // its own calls count too
		`repeat("facet", "ask")`:   "2",
		`chat("exports")`:          "3",
		`chat("facet")`:            "1",
		`chat("outside")`:          "10",
	} {
		t.Run(call, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newBusyPad(t, "{ subRequests: 4 }")
				p.want(`await this.stub.`+call, "null")
				time.Sleep(10*time.Second + time.Second/2)
				p.want(`return this.stub.report()`, want)
			})
		})
	}
}

func TestMessagesOfTheParentRenewTheLimitsOfALoadedFacet(t *testing.T) {
	t.Parallel()
	newBusyPad(t, "{ subRequests: 1 }").want(`const { webSocket } =
			await this.stub.fetch("http://f/", { headers: { Upgrade: "websocket" } })
		webSocket.accept()
		const exchange = () => new Promise((resolve) => {
			webSocket.addEventListener("message", ({ data }) => resolve(data), { once: true })
			webSocket.send("next")
		})
		return [await exchange(), await exchange(), await exchange()]`, `["sent","sent","sent"]`)
}
