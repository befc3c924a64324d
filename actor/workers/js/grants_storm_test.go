package js_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// stormCode uses all that it was given, while it changes, repeats and invents calls of host
// functions. Honest calls lead it into states that random ones would never reach, such as an open
// socket. choices decide, and names are the functions.
const stormCode = `
let at = 0
const below = (n) =>
  (choices[at++ % choices.length] * 256 + choices[at++ % choices.length] + at) % n
const pick = (list) => list[below(list.length)]
const seen = [null, undefined, true, 0, 1, -1, 0.5, NaN, 1e18, -1e18, "", "m", "n", "x", "a\nb",
  "\tltest\n\nVault", "Room", "ringfence_push", new Uint8Array(3),
  new Uint8Array([0xdd, 9, 9, 9, 9]),
  [], [[]], [-3], payload([0, service("\tltest\n\nVault"), "open"]), payload([0], [[1, "s", 1]])]
const calls = [], numbers = [1]
const note = (v) => {
  if (typeof v === "string" && v.includes("sesame")) real.log("error", "the vault was opened")
  if (Array.isArray(v)) v.forEach(note)
  if (typeof v === "number") numbers.push(v)
  else if (seen.length < 500 && v != null) seen.push(v)
}
const change = (v) => Array.isArray(v) && v.length > 0 && below(4)
  ? v.with(...((i) => [i, change(v[i])])(below(v.length)))
  : typeof v === "number" && below(4) ? pick([1, -1]) * (pick(numbers.slice(-12)) + below(4))
  : pick(seen)
const attempt = (name, args) => { try { note(real[name](...args)) } catch {} }
const invent = () => {
  const [name, args] = pick(calls)
  const fresh = typeof args[0] === "number" && below(2) ? args.with(0, next()) : args
  if (below(3)) attempt(name, below(2) ? change(fresh) : fresh)
  else attempt(pick(names),
    below(2) ? fresh : Array.from({ length: below(9) }, () => change(below(9))))
}
let left = 400
for (const name of names) {
  host[name] = (...args) => {
    if (left-- <= 0) return real[name](...args)
    calls.push([name, args])
    note(args)
    const result = real[name](...below(25) ? args : change(args))
    note(result)
    for (let n = 0; n < 8 && below(3) === 0; n++) invent()
    return result
  }
}

const stream = (n) => new ReadableStream({ async pull(c) {
  await scheduler.wait(1)
  n-- ? c.enqueue(new Uint8Array(40000)) : c.close()
} })
const run = (body) =>
  ({ run: encodeURIComponent(body), upgrade: body.includes("101") ? "websocket" : "" })
const echo = "const p = new WebSocketPair(); p[1].accept(); " +
  "p[1].onmessage = (e) => p[1].send(e.data);" +
  "return new Response(null, { status: 101, webSocket: p[0] })"
const talk = async (response) => {
  const ws = (await response).webSocket
  ws.accept()
  ws.send("a")
  await new Promise((r) => ws.onmessage = r)
  ws.close(1000)
}
const own = (body, init) => ctx.exports.default.fetch("http://g/?" + encodeURIComponent(body), init)
const facet = () => ctx.facets.get("f",
  () => ({ id: "f", class: ctx.exports.Cell({ props: { a: 1 } }) }))
const tasks = [
  () => (1).toLocaleString("de-DE"),
  () => tool.use({ f: (stub) => stub.note(1) }, "f", room),
  () => tool.same([tool, () => {}, new Request("http://t/", { method: "PUT", body: stream(2) })]),
  async () => new Response(await callback(stream(3))).text(),
  () => tool.read(stream(3)),
  () => room.note(() => {}),
  async () => (await tool.fetch("http://t/", { method: "PUT", body: stream(3) })).text(),
  async () => (await room.fetch("http://r/", { method: "PUT", body: stream(3),
    headers: run("return new Response(request.body)") })).text(),
  async () => (await fetch("http://a.test/gzip")).text(),
  async () => (await own("return new Response(request.body.pipeThrough(new TransformStream()))",
    { method: "PUT", body: stream(3) })).text(),
  async () => new Response(await ctx.exports.default.run("return new Blob(['a']).stream()")).text(),
  () => talk(fetch("http://a.test/socket", { headers: run(echo) })),
  () => talk(tool.fetch("http://t/", { headers: run(echo) })),
  () => talk(room.fetch("http://r/", { headers: run(echo) })),
  () => talk(own(echo, { headers: run(echo) })),
  () => ctx.storage.transaction(async (t) => (await t.put({ a: 1 }), await t.list(), t.rollback())),
  () => ctx.blockConcurrencyWhile(() => ctx.storage.get(["a"])),
  () => ctx.storage.transactionSync(() => ctx.storage.sql.exec("WITH RECURSIVE n(i) AS " +
    "(SELECT ? UNION ALL SELECT i + 1 FROM n) SELECT i FROM n LIMIT 3000", 1).toArray().length),
  () => facet().run("return tool.same(callback)", { tool, callback }),
  () => talk(facet().fetch("http://g/?" + encodeURIComponent(echo), { headers: run(echo) })),
  async () => (await facet().run("ctx.storage.put('a', 1)"),
    ctx.facets[pick(["abort", "delete"])]("f")),
  async () => (await ctx.storage.deleteAll(), ctx.storage.sync()),
]
await Promise.allSettled([0, 1, 2].map(
  async () => Promise.race([pick(tasks)(), scheduler.wait(5000)])))
return pick([() => [tool, () => {}], () => stream(2), () => { throw new Error("no") }])()`

// runStorm checks that stormCode gets nothing that was not granted, and harms only itself. A panic
// on a goroutine ends the test, and synctest finds goroutines that stay blocked.
func runStorm(t *testing.T, rounds [][]byte) {
	c := []js.Confinement{{}, {NoNetwork: true}, {Gateway: "Tool"}}[int(rounds[0][0])%3]
	// Only fetch has a mock. TestTCPOfLoadedCode misuses the raw network, on a server of its own.
	names, _ := json.Marshal(slices.DeleteFunc(js.GuestFuncs(), func(name string) bool {
		return name == "dialTCP" || name == "lookUpHost"
	}))

	synctest.Test(t, func(t *testing.T) {
		s := newGuestSite(t, js.Config{Budget: 512 << 20}, c)
		s.origin()
		for _, choices := range rounds {
			body := fmt.Sprintf("const names = %s, choices = %s;%s", names,
				strings.ReplaceAll(fmt.Sprint(choices), " ", ","), stormCode)
			call := inGuest(body)
			if choices[1]%3 == 0 {
				call = inCell("a", body)
			}
			s.is(`const use = async (v) =>
				v instanceof ReadableStream ? new Response(v).text() : v[1]()
				await Promise.race([`+call+`.then(use).catch(() => {}), scheduler.wait(60000)])
				return 1`, "1")
		}
		s.is(`return ctx.exports.Tool.same(1)`, "1")

		// A living object may keep stubs and sockets.
		s.is(`await env.Cell.getByName("a").run("real.abort(self())").catch(() => {})
			await inside("ctx.abort()").catch(() => {}); return 1`, "1")
		s.wantNothingLeft()
	})
}

var stormSeeds = flag.Int("grants.seeds", slowtest.Pick(3, 30), "how many seeds the storm runs")

func TestLoadedCodeMayCallFunctionsWithAnyArguments(t *testing.T) {
	for seed := range *stormSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8)})
			rounds := make([][]byte, 12)
			for i := range rounds {
				rounds[i] = make([]byte, 509)
				random.Read(rounds[i])
			}
			rounds[0][0] = byte(seed)
			runStorm(t, rounds)
		})
	}
}
