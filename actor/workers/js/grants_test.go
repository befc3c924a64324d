package js_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// guestCode runs the body of an async function with the runtime's internals, which real loaded code
// gets only if it breaks its child. Cell stands in for a facet.
const guestCode = `import { DurableObject, WorkerEntrypoint } from "cloudflare:workers"
import { connect } from "cloudflare:sockets"
import { loadSockets } from "node:internal/overrides"
import { begin, current, host, nextNumber } from "./host.js"
import { TARGET } from "./rpc-classes.js"
const real = { ...host }, shared = {}
const tools = { host, real, begin, shared, connect, loadSockets, next: nextNumber,
  self: () => current.number, target: (stub) => stub[TARGET],
  // tamper changes the arguments of the next call of a function.
  tamper(name, change) {
    host[name] = (...args) => (host[name] = real[name], change(args), real[name](...args))
  },
  payload: (tree, bodies = [], sending = 0) => [-3, tree, bodies, current.number, sending],
  service: (address) => [21, "RpcService", "\n" + address, null],
  object: (...address) => [21, "RpcObject", "\n" + JSON.stringify(address), null] }
const AsyncFunction = (async () => {}).constructor
const extend = (Base) => class extends Base {
  run(body, given) {
    const all = { ...tools, ...given, ctx: this.ctx }
    return new AsyncFunction(...Object.keys(all), body)(...Object.values(all))
  }
  fetch(request) {
    return this.run(decodeURIComponent(new URL(request.url).search.slice(1)), { request })
  }
}
export class Cell extends extend(DurableObject) {}
export default extend(WorkerEntrypoint)`

// ownerCode is siteCode with the entrypoints that it grants.
const ownerCode = siteCode + `
import { WorkerEntrypoint } from "cloudflare:workers"
const echo = () => {
  const { 0: near, 1: far } = new WebSocketPair()
  far.accept()
  far.addEventListener("message", (e) => far.send("echo " + e.data))
  return new Response(null, { status: 101, webSocket: near })
}
class Tool extends WorkerEntrypoint {
  hasToken() { return this.ctx.props.token === "sesame" }
  same(value) { return value }
  use(stub, method, ...args) { return stub[method](...args) }
  room(name) { return this.env.Room.getByName(name) }
  async read(body) { return (await new Response(body.body ?? body).text()).length }
  describe(r) { return [r.url, Object.fromEntries(r.headers)] }
  async fetch(request) {
    const { pathname, search } = new URL(request.url)
    if (request.headers.get("upgrade")) return echo()
    if (pathname === "/throw") throw new RangeError("no")
    if (pathname === "/empty") return new Response(null, { status: 204 })
    if (pathname === "/head") return Response.json(this.describe(request))
    if (pathname === "/307") return Response.redirect(search.slice(1), 307)
    return new Response("tool " + request.method + " " + request.url + " " + await request.text())
  }
}
class Vault extends WorkerEntrypoint {
  open() { console.log("the vault was opened") }
  fetch() { return new Response(this.open()) }
}
export class Relay extends DurableObject {
  run(body) {
    return this.env.GUEST.run(body, { late: this.env.LATE, tool: this.ctx.exports.Tool })
  }
}
export { Tool, Vault }`

// guestSite is a Worker with a binding GUEST to code that has the grants of a loaded Worker.
type guestSite struct{ site }

func newGuestSite(t *testing.T, cfg js.Config, c js.Confinement,
	goClasses ...actor.Class) guestSite {
	owner, guest := jstest.NewProgram(ownerCode, goClasses...), jstest.NewProgram(guestCode)
	guest.Worker, guest.Bindings = "guest", nil
	owner.Bindings["Cell"] = "Cell"
	owner.Classes["Cell"] = program.Class{Worker: "guest", Secret: []byte("Cell")}
	owner.External = []binding.Binding{{Kind: binding.Service, Name: "GUEST", Target: "guest"},
		{Kind: binding.Object, Name: "Cell", Target: "guest", Export: "Cell"}}
	owner.Local = []binding.Binding{{Kind: binding.Loader, Name: "LOADER"}}
	cfg.Isolates, cfg.Unconfined = 1, true
	w := jstest.NewWith(t, cfg, owner, goClasses...)
	w.Source.SetWorker(guest)
	w.Runtime.Confine(guest, owner, c)
	return guestSite{site{t, w.Runtime, owner, w}}
}

// withGuest runs a test in virtual time, and checks that nothing stays charged.
func withGuest(t *testing.T, c js.Confinement, test func(guestSite)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newGuestSite(t, js.Config{Budget: 512 << 20}, c)
		test(s)
		s.wantNothingLeft()
	})
}

func (s guestSite) wantNothingLeft() {
	s.t.Helper()
	time.Sleep(20 * time.Minute)
	synctest.Wait()
	m := s.rt.Memory().Bytes
	if m["calls"]+m["bodies"]+m["sockets"]+s.rt.Requests() != 0 || s.rt.GuestBytes() != 0 {
		s.t.Errorf("%d requests are left, with %v and %d bytes of operations", s.rt.Requests(), m,
			s.rt.GuestBytes())
	}
	for _, text := range []string{"the vault was opened", "runtime error", "interface conversion"} {
		if log := s.world.Log(); strings.Contains(log, text) {
			s.t.Errorf("the log has: %.2000s", log[strings.Index(log, text):])
		}
	}
}

// granted is what the guest gets with each body.
const granted = `{ tool: ctx.exports.Tool({ props: { token: "sesame" } }),
	room: env.Room.getByName("a"), callback: (value) => value }`

func inGuest(body string) string { return fmt.Sprintf("env.GUEST.run(%q, %s)", body, granted) }

func inCell(key, body string) string {
	return fmt.Sprintf("env.Cell.getByName(%q).run(%q, %s)", key, body, granted)
}

// gives is site.is for a body in the guest.
func (s guestSite) gives(body, want string) {
	s.t.Helper()
	s.is("return await "+inGuest(body), want)
}

func (s guestSite) cellGives(body, want string) {
	s.t.Helper()
	s.is("return await "+inCell("a", body), want)
}

const (
	notGranted = "Error: cannot use the stub: it names a service or an object that this Worker..."
	notValid   = "TypeError: cannot call ..."
	notSent    = "DataCloneError: cannot send the value from a loaded Worker: "
	// vaultAddress names an entrypoint that is never granted.
	vaultAddress = `"\tltest\n\nVault"`
)

func TestLoadedCodeCannotCallDeniedFunctions(t *testing.T) {
	withGuest(t, js.Confinement{}, func(s guestSite) {
		for _, name := range js.DeniedFuncs() {
			if name == "noteSecret" { // a child does not wait for its answer
				continue
			}
			want := "available to a dynamically loaded Worker"
			if !strings.Contains(strings.ToLower(name), "bookmark") &&
				name != "restoreNextSession" && !strings.HasPrefix(name, "socket") {
				want += "; give it a service in env that does the work"
			}
			s.gives(`try { host.`+name+`() } catch (e) { return e.message.split(" is not ")[1] }`,
				`"`+want+`"`)
		}
		s.gives(`await caches.default.match("http://a.test/")`, "Error: The Cache API is not...")
		s.gives(`return [host.listClasses(), crypto.randomUUID().length, btoa("a")]`,
			`[[],36,"YQ=="]`)
	})
}

func TestLoadedCodeUsesWhatItWasGiven(t *testing.T) {
	withGuest(t, js.Confinement{}, func(s guestSite) {
		s.gives(`return tool.hasToken()`, "true")
		s.gives(`return (await tool.fetch("http://t/a", { method: "PUT", body: "b" })).text()`,
			`"tool PUT http://t/a b"`)
		s.gives(`return [await room.note(1), room.name, String(room.id).length]`, `[[1],"a",64]`)
		s.gives(`return (await room.fetch("http://r/", { method: "PUT",
			body: new Blob(["b"]).stream(),
			headers: { run: "return new Response(request.body)" } })).text()`, `"b"`)
		s.gives(`return (await callback(new Map([[1, 2n]]))).get(1) === 2n`, "true")
		s.gives(`return tool.use(callback, "call", 1)
			.catch(() => tool.use({ f: (n) => n + 1 }, "f", 1))`, "2")
		s.gives(`return tool.read(new Response("a".repeat(1e6)).body)`, "1000000")

		// Results and callbacks grant too, and what was granted can be passed on.
		s.gives(`return (await tool.room("b")).note(2)`, "[2]")
		s.gives(`return (await callback(tool)).hasToken()`, "true")
		s.gives(`return tool.use({ f: (stub) => stub.note(3) }, "f", room)`, "[1,3]")
		s.gives(`return (await tool.same(room)).id.equals(room.id)`, "true")
		s.is(`const [tool, room] = await `+inGuest(`return [tool, room]`)+`
			return [await tool.hasToken(), room.id.equals(env.Room.idFromName("a"))]`,
			"[true,true]")

		s.gives(`return ctx.exports.default({ props: { a: 1 } }).run(
			"return [ctx.props, await tool.hasToken()]", { tool })`, `[{"a":1},true]`)
		s.cellGives(`return [await tool.hasToken(), await room.note(4)]`, "[true,[1,3,4]]")

		const talk = client + `ws.accept(); return ask("a")`
		const upgrade = `.fetch("http://t/", { headers: { upgrade: "websocket",
			run: encodeURIComponent(
			"const p = new WebSocketPair(); p[1].accept(); p[1].onmessage = () => p[1].send('b');" +
			"return new Response(null, { status: 101, webSocket: p[0] })") } })).webSocket;`
		for _, gives := range []func(body, want string){s.gives, s.cellGives} {
			gives(`const ws = (await tool`+upgrade+`{`+talk+`}`, `"echo a"`)
			gives(`const ws = (await room`+upgrade+`{`+talk+`}`, `"b"`)
		}
	})
}

func TestAGrantedEntrypointStaysOnTheOwnersVersion(t *testing.T) {
	withGuest(t, js.Confinement{}, func(s guestSite) {
		next := jstest.NewProgram(`export default {}`)
		next.Version = "2"
		s.world.Source.Program.Store(next)
		s.is(`return env.GUEST.run("return tool.same(1)", { tool: ctx.exports.Tool })`, "1")
	})
}

func TestLoadedCodeCannotReadOrForgeAddresses(t *testing.T) {
	withGuest(t, js.Confinement{}, func(s guestSite) {
		s.gives(`const texts = [target(tool), target(room), target(await callback(tool)),
			target(await tool.use({ f: (stub) => stub }, "f", tool))].map((t) => t.cls + t.key)
			return texts.filter((text) => /Tool|Room|test|\n/.test(text))`, "[]")

		const get = `["GET", "http://t/", "", null]`
		for _, name := range []string{vaultAddress, `"GUEST"`, `"\r1\n\n"`, `target(room).key`,
			`"\tg" + target(room).key`, `target(tool).key.slice(0, -2)`} {
			s.gives(`await begin(host.call, "", `+name+`, 0, "open", "m", [0])`, notGranted)
			s.gives(`await begin(host.fetchService, next(), `+name+`, `+get+`)`, notGranted)
			s.gives(`host.addressService(`+name+`)`, notGranted)
		}
		for _, id := range []string{`"Room", "b"`, `"Room", target(room).key`,
			`target(room).cls, target(tool).key.slice(2)`} {
			s.gives(`await begin(host.call, `+id+`, 0, "note", "m", [0, 1])`, notGranted)
			s.gives(`await begin(host.fetchObject, `+id+`, `+get+`)`, notGranted)
			s.gives(`await begin(host.openSocket, `+id+`, `+get+`)`, notGranted)
			s.cellGives(`await begin(host.dialObject, `+id+`, `+get+`, next())`, notGranted)
		}

		const forged = notSent + "it names a service or an object..."
		for _, stub := range []string{`service(` + vaultAddress + `)`,
			`object("Room", "b", false, "x")`} {
			value := `payload([0, ` + stub + `, "open"])`
			s.gives(`await begin(host.call, "", target(tool).key, 0, "use", "m", `+value+`)`,
				forged)
			s.gives(`tamper("done", (a) => a[2] = `+value+`)`, forged)
			s.gives(`tamper("useStub", (a) => a[2] = `+value+`); await callback()`, forged)
			s.gives(`tamper("answerStub", (a) => a[2] = `+value+`);
				await tool.use({ f() {} }, "f")`, forged)
			s.cellGives(`host.put(self(), false, ["k", `+stub+`])`, notSent+"it has a stub or...")
			s.gives(`host.decodeMessage(host.encodeMessage(`+stub+`))`,
				notSent+"it has a stub or...")
			s.gives(`tamper("done", (a) => a[2] = `+value+`); throw new Error("plain")`,
				"Error: plain")
		}

		// Without a list of stubs, the opened address would come back as plain data.
		s.gives(`tamper("useStub", (a) => a[2] = payload(service(target(tool).key), [], null))
			await callback()`, notSent+"it has a stub or...")
		s.is(`return (await `+inGuest(`tamper("done", (a) => a[2] =
			payload(object(target(room).cls, target(room).key, false, "x", "admin")))`)+`).name`,
			`"a"`)
		s.gives(`return ctx.exports.default`,
			"DataCloneError: Entrypoints to dynamically-loaded...")
		s.gives(`tamper("done", (a) => a[2] = payload(service("\n\ndefault")))`, forged)
	})
}

func TestLoadedCodeMakesOnlyTheCallsOfAStub(t *testing.T) {
	withGuest(t, js.Confinement{}, func(s guestSite) {
		const to = `const { cls, key } = target(room);`
		s.gives(to+`await begin(host.call, cls, key, 0, "note", "m", [0, 1]); return 1`, "1")
		for _, rest := range []string{`"ringfence_push", "m", [0]`, `"ringfence_pull", "s", [1, 2]`,
			`"Alarm", "m", [0]`, `"harmless", "n", [0, "note"]`, `"note", "x", ["secret", 0, []]`,
			`"note", "w", []`, `"fetch", "u", []`, `"note", "p", 1`, `"note", "", [0]`} {
			s.gives(to+`await begin(host.call, cls, key, 0, `+rest+`)`, notValid)
		}
		s.gives(to+`await begin(host.fetchObject, cls, key,
			["PUT", "http://r/", "", ["secret", 1]])`,
			"TypeError: cannot send the request of a loaded Worker: it is malformed")
		s.gives(`await begin(host.call, "", target(tool).key, 0, "same", "m",
			payload([0], [[null, "secret", 1]]))`, notSent+"it is malformed")
	})
}

type successor struct{}

func (*successor) Next(_ context.Context, n int) (int, error) { return n + 1, nil }

func TestLoadedCodeCallsAGrantedGoClass(t *testing.T) {
	class := actor.Define("Adder", func(context.Context, *actor.State) (*successor, error) {
		return new(successor), nil
	})
	s := newGuestSite(t, js.Config{}, js.Confinement{}, class)
	run := func(body string) string {
		return fmt.Sprintf(`return env.GUEST.run(%q, { adder: env.Adder.getByName("a") })`, body)
	}
	s.is(run(`return adder.Next(1)`), "2")
	s.is(run(`await begin(host.call, target(adder).cls, target(adder).key, 0, "Next", "m", [0])`),
		notValid)
	s.is(run(`tamper("call", (a) => a[6] = payload(1)); await adder.Next(1)`), notSent+"...")
}

func TestLoadedCodeCannotForgeHeads(t *testing.T) {
	withGuest(t, js.Confinement{}, func(s guestSite) {
		const headers = `{ headers: { "cf-connecting-ip": "192.0.2.1",
			"x-real-ip": "192.0.2.2", a: "b",
			"cloudflare-workers-version-key": "k" } }`
		s.gives(`return (await tool.fetch("http://t/head", `+headers+`)).json()`,
			`["http://t/head",{"a":"b"}]`)
		s.gives(`return tool.describe(new Request("http://t/", `+headers+`))`,
			`["http://t/",{"a":"b"}]`)
		s.want(`return `+fetchOf("env.GUEST", `return ctx.exports.default.fetch(
			"http://g/?return Response.json([...request.headers])", `+headers+`)`,
			`headers: { "cf-connecting-ip": "192.0.2.1" }`),
			`[["a","b"],["cf-connecting-ip","192.0.2.1"]]`)

		s.gives(`tamper("fetchService", (a) => a[3][1] = "http://T/x/../head")
			return (await tool.fetch("http://t/")).json()`, `["http://t/head",{}]`)
		for _, change := range []string{`[0] = "GET /"`, `[1] = "no URL"`, `[2] = "Cookie\na"`,
			`[2] = "a\nb\rc"`, `[2] = "a"`} {
			s.gives(`tamper("fetchService", (a) => a[3]`+change+`); await tool.fetch("http://t/")`,
				"TypeError: cannot send the request of a loaded Worker...")
		}
		for _, change := range []string{`[0] = 0`, `[0] = 101`, `[2] = "Cookie\na"`, `[3] = []`,
			`[3] = 1`, `[4] = "secret"`, `[4] = -1`, `[6] = 1`} {
			s.is(`await `+fetchOf("env.GUEST", `tamper("done", (a) => a[2]`+change+`)
				return new Response("a")`, ""),
				"TypeError: cannot send the response of a loaded...")
		}
		s.is(`return (await `+inGuest(`return [new Response("a", { status: 201,
			headers: { a: "b" } }),
			Response.error()]`)+`).map((r) => [r.status, r.headers.get("a")])`,
			`[[201,"b"],[0,null]]`)
	})
}

func TestLoadedCodeThrowsOnlyTheErrorsOfTheSystemThatItHasMet(t *testing.T) {
	withGuest(t, js.Confinement{}, func(s guestSite) {
		s.program.External = append(s.program.External,
			binding.Binding{Kind: binding.Service, Name: "LATE", Target: "late"})
		const origin = `'{"code":16,"retryable":true}'`
		const forged = `throw Object.assign(new Error("no"),
			{ "ringfence:origin": ` + origin + ` })`
		for body, want := range map[string]actor.Code{
			forged: actor.CodeApp,
			`await late.run().catch(() => {});` + forged: actor.CodeApp,
			`await late.run()`:                           actor.CodeUnreachable,
			`await tool.use(late, "run")`:                actor.CodeUnreachable,
		} {
			err := s.world.Ref("Relay/a").Call(s.t.Context(), "run", body, nil)
			if e, ok := errors.AsType[*actor.Error](err); !ok || e.Code != want {
				s.t.Errorf("%s: got %v, want the code %v", body, err, want)
			}
		}

		err := s.world.Ref("Cell/a").Call(s.t.Context(), "run",
			`tamper("done", (a) => a[6] = `+origin+`); throw new Error("no")`, nil)
		if e, ok := errors.AsType[*actor.Error](err); !ok || e.Code != actor.CodeApp {
			s.t.Errorf("got %v, want an error of the application", err)
		}
	})
}

func TestGlobalOutboundNull(t *testing.T) {
	at, lines := listenForLines(t)
	host, port, _ := net.SplitHostPort(at)
	s := newGuestSite(t, js.Config{LocalSockets: true}, js.Confinement{NoNetwork: true})
	const failed = `await new Promise((_, reject) => s.on("error", reject))`
	for _, body := range []string{
		`await fetch("http://` + at + `/")`,
		`await fetch("http://` + at + `/", { headers: { upgrade: "websocket" } })`,
		`new WebSocket("ws://` + at + `/")`,
		`await connect("` + at + `").opened`,
		`const s = loadSockets("net").connect(` + port + `, "` + host + `");` + failed,
		`const s = loadSockets("tls").connect(` + port + `, "` + host + `");` + failed,
		`const s = (await import("node:http")).get("http://` + at + `/");` + failed,
		`await (await import("node:dns/promises")).lookup("localhost")`,
	} {
		s.gives(body, "Error: This worker is not permitted to access the internet via global "+
			"functions like fetch(). It must use capabilities (such as bindings in 'env') "+
			"to talk to the outside world.")
	}
	s.gives(`return [await (await fetch("data:,a")).text(), await tool.hasToken()]`, `["a",true]`)
	if len(lines) > 0 {
		t.Errorf("the server has got %q", <-lines)
	}
}

func TestGlobalOutboundService(t *testing.T) {
	at, _ := listenForLines(t)
	withGuest(t, js.Confinement{Gateway: "Tool"}, func(s guestSite) {
		o := s.origin()
		for _, gives := range []func(body, want string){s.gives, s.cellGives} {
			gives(`return (await fetch("http://a.test/b")).text()`, `"tool GET http://a.test/b "`)
			gives(`const body = new ReadableStream(
				{ pull(c) { c.enqueue(new Uint8Array([99])); c.close() } })
				return (await fetch("http://a.test/", { method: "PUT", body })).text()`,
				`"tool PUT http://a.test/ c"`)
			gives(`const r = await fetch("http://a.test/307?http://b.test/",
				{ method: "PUT", body: "c" })
				return [r.redirected, await r.text()]`, `[true,"tool PUT http://b.test/ c"]`)
			gives(`return (await fetch("http://a.test/307?http://b.test/",
				{ redirect: "manual" })).status`,
				"307")
			gives(`return (await fetch("http://a.test/empty")).status`, "204")
			gives(`await fetch("http://a.test/throw")`, "RangeError: no")
			gives(`{`+connected+`return ask("a") }`, `"echo a"`)
			gives(`{`+client+`const ws = (await fetch("http://a.test/",
				{ headers: { upgrade: "websocket" } })).webSocket; ws.accept()
				return ask("a") }`, `"echo a"`)
			gives(`await connect("`+at+`").opened`, "Error: cannot open a TCP socket or look up...")
			gives(`await begin(host.lookUpHost, "localhost")`,
				"Error: cannot open a TCP socket or...")
		}
		s.gives(`const { get } = await import("node:http")
			return (await new Promise((r) => get("http://a.test/empty", r))).statusCode`, "204")
		o.wantSeen(s.t, "")
	})
}

func TestLoadedCodeInheritsTheNetwork(t *testing.T) {
	withGuest(t, js.Confinement{}, func(s guestSite) {
		s.origin()
		s.gives(`return (await fetch("http://a.test/307?/gzip")).text()`, `"abc"`)
		s.gives(`{`+connected+`return ask("a") }`, `"a"`)

		// The response has not come, and a socket is not a body.
		const early = `const inlet = next()
			begin(host.fetch, inlet, "GET", "http://a.test/silent", "", null);`
		s.gives(early+`return [await begin(host.peekInlet, inlet),
			await begin(host.writeInlet, inlet, new Uint8Array(1))]`, "[null,false]")
		s.gives(early+`await begin(host.readInlet, inlet, self())`,
			"Error: cannot read the body...")
		s.gives(early+`await begin(host.fetch, inlet, "GET", "http://a.test/", "", null)`, notValid)
		const socket = `const inlet = next()
			await begin(host.dialServer, inlet, "http://a.test/socket", "");`
		s.gives(socket+`await begin(host.fetch, next(), "PUT", "http://a.test/", "", inlet)`,
			"Error: cannot read the body...")
		s.gives(socket+`await Promise.all([1, 2, 3].map(() => begin(host.readServer, inlet)))`,
			notValid)
		s.gives(socket+`host.sendToServer(inlet, "a"); host.retryServer(inlet)`, notValid)
	})
}

func TestTCPOfLoadedCode(t *testing.T) {
	at, lines := listenForLines(t)
	host, port, _ := net.SplitHostPort(at)
	newGuestSite(t, js.Config{}, js.Confinement{}).gives(`await connect("`+at+`").opened`,
		"Error: cannot connect to "+at+"...")

	s := newGuestSite(t, js.Config{LocalSockets: true}, js.Confinement{})
	s.gives(`const s = connect("`+at+`"); await s.writable.getWriter().write("a\n")
		await s.close(); return 1`, "1")
	if got := []string{<-lines, <-lines}; !slices.Equal(got, []string{"a", "EOF"}) {
		t.Errorf("the server has got %q", got)
	}

	dial := `const inlet = next(),
		dial = () => begin(host.dialTCP, inlet, "` + host + `", ` + port + `);`
	s.gives(dial+`dial(); await begin(host.readTCP, inlet)`,
		"TypeError: This socket has been closed.")
	s.gives(dial+`dial(); await dial()`, notValid)
	s.gives(dial+`await dial(); await dial()`, notValid)
	s.gives(dial+`await dial(); begin(host.readTCP, inlet);
		await begin(host.readTCP, inlet)`, notValid)
	s.gives(dial+`await dial();
		await Promise.all([1, 2].map(() => begin(host.writeTCP, inlet, null)))`,
		notValid)
	s.gives(`await begin(host.dialTCP, host.openInlet(1), "`+host+`", `+port+`)`, notValid)
}

func TestLoadedCodeKeepsToTheProtocolOfStubs(t *testing.T) {
	withGuest(t, js.Confinement{}, func(s guestSite) {
		const gone = "Error: The execution context which hosts this callback is no longer running."
		s.gives(`let again
			tamper("answerStub", (a) => again = Promise.resolve().then(() => real.answerStub(...a)))
			await tool.use({ f() {} }, "f"); await again`, gone)
		s.gives(`let args; tamper("adoptStub", (a) => args = a)
			const kept = await callback(() => {}); real.adoptStub(...args)`, gone)
		s.gives(`const n = next(); host.openSending(n, 1); host.openSending(n, 1)`, notValid)
		s.gives(`host.openSending(next(), -1e9)`, notValid)
		s.gives(`let args; tamper("call", (a) => args = a); const first = tool.same(() => {})
			await begin(real.call, ...args.slice(1))`, notSent+"it is malformed")
		s.gives(`const inlet = host.openInlet(-1), put = () => begin(host.fetchService, next(),
			target(tool).key, ["PUT", "http://t/", "", inlet]); put(); await put()`,
			"TypeError: cannot send the request of a loaded Worker: it is malformed")

		s.gives(`const inlet = host.openInlet(-1), piece = new Uint8Array(1)
			await Promise.all([1, 2].map(() => begin(host.writeInlet, inlet, piece)))`, notValid)

		// Links are numbered in turn, so the upgrade's is the next one.
		s.gives(`const link = host.localSocket() + 1
			const opened = begin(host.openSocket, target(room).cls, target(room).key,
				["GET", "http://r/", "upgrade\nwebsocket", null])
			host.socketSend(link, "a"); host.socketClose(link, 1000, "")
			await begin(host.readSocket, link).finally(() => opened)`, notValid)
		s.cellGives(`host.localSocket()`, notValid)
	})
}

func TestARequestOfLoadedCodeEndsAlthoughItNeverAnswers(t *testing.T) {
	withGuest(t, js.Confinement{}, func(s guestSite) {
		s.gives(`ctx.waitUntil(begin(host.awaitInlet, host.openInlet(1)))
			setTimeout(() => {}, 1e9)
			setTimeout(() => host.done = () => {}, 1); return 1`, "1")
	})
}

func TestStorageOfLoadedCode(t *testing.T) {
	withGuest(t, js.Confinement{}, func(s guestSite) {
		s.cellGives(`await ctx.storage.put({ a: new Set([1]), b: 2 })
			ctx.storage.transactionSync(() =>
				ctx.storage.sql.exec("CREATE TABLE t AS SELECT ? AS n", 3))
			return [[...await ctx.storage.get("a")], [...(await ctx.storage.list()).keys()],
				[...ctx.storage.kv.list({ start: "b" })],
				ctx.storage.sql.exec("SELECT n FROM t").one()]`,
			`[[1],["a","b"],[["b",2]],{"n":3}]`)
		s.gives(`host.get(self(), "a")`, "Error: Cannot perform I/O on behalf of a different...")
		s.cellGives(`host.sql(self(), "SELECT ?", [[]])`, notValid)
		s.is(`await `+inCell("b", `host.takeRows(self())`), notValid)

		s.cellGives(`host.sql(self(), "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL " +
			"SELECT i + 1 FROM n) SELECT i FROM n LIMIT 100000", [])
			shared.rows = host.takeRows(self())
			return host.readRows(self(), shared.rows).length > 0`, "true")
		s.is(`await `+inCell("b", `host.readRows(self(), shared.rows)`),
			"Error: Cannot perform I/O on behalf of a different...")

		s.cellGives(`const nest = (n) => n ? ctx.storage.transactionSync(() => nest(n - 1)) : 1
			return nest(20)`, "1")
		s.cellGives(`for (let i = 0; i < 18; i++) await ctx.storage.put("k" + i, "a".repeat(1e6))
			await ctx.storage.list()`, "Error: cannot list more than 16 MiB...")
		s.cellGives(`return [...ctx.storage.kv.list()].length`, "20")
	})
}

// load returns an expression for the entrypoint of really loaded code, whose run has a body.
func load(body, fields string) string {
	source := `import { WorkerEntrypoint } from "cloudflare:workers"
		export default class extends WorkerEntrypoint {
			async run(callback) { const { tool, room } = this.env; ` + body + ` }
			async twice() { await this.env.tool.same(); await this.env.tool.same() } }`
	return fmt.Sprintf(`env.LOADER.load({ compatibilityDate: "2026-06-01", mainModule: "main.js",
		modules: { "main.js": %q }, env: { tool: ctx.exports.Tool({ props: { token: "sesame" } }),
		room: env.Room.getByName("a") }, %s }).getEntrypoint()`, source, fields)
}

func TestALoaderGrantsEnvAndTheNetwork(t *testing.T) {
	t.Parallel()
	at, _ := listenForLines(t)
	s := newGuestSite(t, js.Config{}, js.Confinement{})
	s.is(`return `+load(`const seen = JSON.stringify(tool[Object.getOwnPropertySymbols(tool)[0]])
		return [await tool.hasToken(), await room.note(1), seen.includes("\\tg"),
			seen.includes("Tool"),
			await (await fetch("http://`+at+`/")).text()]`,
		"globalOutbound: ctx.exports.Tool")+`.run()`,
		`[true,[1],true,false,"tool GET http://`+at+`/ "]`)
	s.is(`await `+load(`await fetch("http://`+at+`/")`, "globalOutbound: null")+`.run()`,
		"Error: This worker is not permitted to access the internet...")
}

func TestLoadedCodeReachesOnlyItsOwnFacets(t *testing.T) {
	withGuest(t, js.Confinement{}, func(s guestSite) {
		const facet = `const facet = ctx.facets.get("f",
			() => ({ id: "f", class: ctx.exports.Cell({ props: { a: 1 } }) }));`
		s.cellGives(facet+`tamper("call", (a) => shared.args = a)
			return facet.run("return [ctx.props, await tool.hasToken()]", { tool })`,
			`[{"a":1},true]`)
		s.cellGives(facet+`ctx.facets.abort("f", new RangeError("no")); return 1`, "1")

		const again = `await begin(host.call, ...shared.args.slice(1, 6), [0, "return 1"])`
		s.gives(`await begin(host.call, "\tfacet", "-1", 0, "run", "m", [0])`, notGranted)
		s.is(`await `+inCell("b", again), "Error: Cannot perform I/O on behalf of a different...")
		s.cellGives(`tamper("done", (a) => a[2] =
			payload(object(...shared.args.slice(1, 3), false, "")))`,
			notSent+"it names a service or an object...")
	})
}

// The statement runs in the node, while the child uses no CPU time.
func TestSQLOfALoadedFacetCountsAsItsCPUTime(t *testing.T) {
	t.Parallel()
	s := newGuestSite(t, js.Config{}, js.Confinement{})
	const source = `import { DurableObject } from "cloudflare:workers"
		export class App extends DurableObject { run(limit) { return this.ctx.storage.sql.exec(
			"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ?) " +
			"SELECT count(*) AS n FROM n", limit).one().n } }`
	body := fmt.Sprintf(`const worker = env.LOADER.load({ compatibilityDate: "2026-06-01",
			mainModule: "main.js", modules: { "main.js": %q }, limits: { cpuMs: 1000 } })
		const app = ctx.facets.get("app", () => ({ class: worker.getDurableObjectClass("App") }))
		return Response.json([await app.run(3),
			await app.run(-1).catch((e) => /CPU/.test(e) || e.message)])`,
		source)
	s.want(fmt.Sprintf("return inside(%q)", body), "[3,true]")
}

func TestSubRequestsOfLoadedCode(t *testing.T) {
	t.Parallel()
	at, _ := listenForLines(t)
	s := newGuestSite(t, js.Config{}, js.Confinement{})
	const fields = "globalOutbound: ctx.exports.Tool, limits: { subRequests: 3 }"
	s.is(`const worker = `+load(`await fetch("http://`+at+`/"); await tool.same(); await room.note()
		return [await callback(), await tool.same(() => {}).catch(String)]`, fields)+`
		return [await worker.run(() => 1), await worker.run(() => 2)]`,
		`[[1,"Error: Too many subrequests."],[2,"Error: Too many subrequests."]]`)
	s.is(`await `+load(`await tool.same();
		await this.ctx.exports.default.twice()`, fields)+`.run()`,
		"Error: Too many subrequests.")
}

func TestSubRequestsOfLoadedFacets(t *testing.T) {
	t.Parallel()
	s := newGuestSite(t, js.Config{}, js.Confinement{})
	const source = `import { DurableObject } from "cloudflare:workers"
		export class App extends DurableObject {
			async run(n) { while (n--) await this.env.tool.same(); return 1 }
			pass(n) {
				return this.ctx.facets.get("f", () => ({ class: this.ctx.exports.App })).run(n)
			} }`
	body := fmt.Sprintf(`const worker = env.LOADER.load({ compatibilityDate: "2026-06-01",
			mainModule: "main.js", modules: { "main.js": %q }, env: { tool: ctx.exports.Tool },
			limits: { subRequests: 2 } })
		const app = ctx.facets.get("app", () => ({ class: worker.getDurableObjectClass("App") }))
		const fails = (call) => call.catch(String)
		return Response.json([await app.run(2), await app.run(2), await fails(app.run(3)),
			await app.pass(1), await fails(app.pass(2))])`, source)
	s.want(fmt.Sprintf("return inside(%q)", body),
		`[1,1,"Error: Too many subrequests.",1,"Error: Too many subrequests."]`)
}

func TestLoadedCodeCannotFillTheNode(t *testing.T) {
	skipIfInstrumented(t, "the last loop reaches the CPU limit before the memory limit")
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newGuestSite(t, js.Config{Memory: 16 << 20, Budget: 512 << 20}, js.Confinement{})
		const busy = "RangeError: cannot begin the operation: the calls, requests and bodies..."
		s.gives(`const calls = (n) => Promise.all(Array.from({ length: n }, () => callback()))
			await calls(300); await calls(300); return 1`, "1")
		s.gives(`await Promise.all(Array.from({ length: 600 }, () => callback()))`, busy)
		s.gives(`const write = () => begin(host.writeInlet, host.openInlet(-1), new Uint8Array(1e6))
			await Promise.all([1, 2, 3, 4, 5].map(write))`, busy)
		read := func(pieces int) string {
			return fmt.Sprintf(`return (await (await %s).arrayBuffer()).byteLength`,
				fetchOf("ctx.exports.default", fmt.Sprintf(`let n = %d;
					const pull = (c) => n-- ? c.enqueue(new Uint8Array(1e5)) : c.close()
					return new Response(new ReadableStream({ pull }))`, pieces), ""))
		}
		s.gives(read(20), "2000000")
		s.gives(read(50), busy)

		s.gives(`return new Array(2e6)`, notSent+"it has more than about a million elements...")
		s.gives(`const b = new Uint8Array(3e5 + 5).fill(0x80); b.set([0xdd, 0, 4, 0x93, 0xe0])
			tamper("done", (a) => a[2] = b)`,
			notSent+"it has more than about a million elements...")
		s.gives(`return Array.from({ length: 1025 }, () => () => {})`,
			notSent+"it has more than 1,024...")

		// The stream has a chunk, and so its reader does not ask for more.
		s.is(`return (await (await `+fetchOf("env.GUEST", `tamper("writePipe", (a) => {
				for (let i = 0; i < 100; i++) real.writePipe(a[0], new Uint8Array(65536)) })
			return new Response(new ReadableStream(
				{ start(c) { c.enqueue("a"); c.close() } }))`, "")+
			`).body.getReader().read()).value.length <= 65536`, "true")

		for _, pile := range []string{`host.openInlet(1)`, `host.localSocket()`,
			`const n = next(); host.openSending(n, 1)
				try { host.useStub(0, null, payload(1, [], n)) } catch {}
				host.closeSending(n)`} {
			s.is(`return await `+inGuest(`for (let i = 0; i < 1e5; i++) { `+pile+` }`)+
				`.catch((e) => /exceeded its memory limit/.test(e) || e.message)`, "true")
		}
		s.gives(`return tool.hasToken()`, "true")
		s.wantNothingLeft()
	})
}

// A child reports the label of each continuation, and could so name any trace.
func TestLoadedCodeHasTheTraceOfItsStep(t *testing.T) {
	withGuest(t, js.Confinement{}, func(s guestSite) {
		s.origin()
		trace := tracing.Parse("00-"+strings.Repeat("a", 32)+"-"+strings.Repeat("b", 16)+"-01", "")
		resp, err := s.rt.Fetch(tracing.With(s.t.Context(), trace), s.program, runs(`return `+
			fetchOf("env.GUEST", `await scheduler.wait(1); return fetch("http://a.test/")`, "")))
		if err != nil ||
			!strings.Contains(string(resp.Body)+drainAny(resp), strings.Repeat("a", 32)) {
			s.t.Errorf("got %+v, %v; want a request in the visitor's trace", resp, err)
		}
	})
}

func drainAny(resp *js.Response) string {
	if resp.Stream == nil {
		return ""
	}
	return drain(resp.Stream)
}
