package js_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// rpcCode adds a method to Room and to an entrypoint: run(body, arg) runs the body of a function.
// cmd/internal/e2e/conform/testdata/own/bodies compares the values themselves with workerd's.
const rpcCode = siteCode + `
import { WorkerEntrypoint } from "cloudflare:workers"
class Desk extends WorkerEntrypoint {}
export { Desk }
Room.prototype.run = Desk.prototype.run = function (body, arg) {
  return new AsyncFunction("arg", "env", "ctx", body).call(this, arg, this.env, this.ctx)
}
globalThis.read = (stream) => new Response(stream).text()
globalThis.count = async (stream, n = 0) => { for await (const c of stream) n += c.length; return n }
globalThis.drip = (ms, n, size = 1) => new ReadableStream({
  async pull(c) { await scheduler.wait(ms); n-- ? c.enqueue(new Uint8Array(size).fill(97)) : c.close() },
  cancel() { console.log("cancelled") } }, { highWaterMark: 0 })`

const roomStub, deskStub = `const stub = env.Room.getByName("a"); `, `const stub = env.DESK; `

// withStubs runs a test for an object and for an entrypoint. No charge may be left in the end.
func withStubs(t *testing.T, budgetMiB int, test func(s site, stub string)) {
	t.Parallel()
	for _, stub := range []string{roomStub, deskStub} {
		withRPC(t, budgetMiB, func(s site) { test(s, stub) })
	}
}

func withRPC(t *testing.T, budgetMiB int, test func(site)) {
	synctest.Test(t, func(t *testing.T) {
		p := jstest.NewProgram(rpcCode)
		p.External = []binding.Binding{
			{Kind: binding.Service, Name: "DESK", Target: p.Worker, Export: "Desk"}}
		w := jstest.NewWith(t, js.Config{Isolates: 1, Budget: budgetMiB << 20}, p)
		test(site{t, w.Runtime, p, w})
		synctest.Wait()
		if held := w.Runtime.Memory().Bytes; held["calls"] != 0 || held["bodies"] != 0 ||
			w.Runtime.Requests() != 0 {
			t.Errorf("%d requests and the charges %v are left", w.Runtime.Requests(), held)
		}
	})
}

func TestBodiesAreValuesOfRPC(t *testing.T) {
	withStubs(t, 0, func(s site, stub string) {
		s.want(stub+`return stub.run("return new Response(await arg.r.text() + arg.r.method)",
			{ r: new Request("http://a/", { method: "PUT", body: drip(1, 2) }) })`, "aaPUT")
		s.is(stub+`const all = await stub.run("return [drip(30000, 3), drip(1, 1)]")
			return [await read(all[0]), await read(all[1])]`, `["aaa","a"]`)
		s.is(stub+`const stream = drip(1, 1)
			await stub.run("", [stream, Symbol()]).catch(() => {})
			return read(stream)`, `"a"`)
		s.is(stub+`await stub.run("", new (class Response {})())`, "DataCloneError...")

		const torn = `new ReadableStream({ pull() { throw new Error('torn') } })`
		s.is(stub+`return read(await stub.run("return `+torn+`")).catch(e => e.cause.message)`,
			`"torn"`)
		s.is(stub+`try { await stub.run("console.log('has run')", [drip(1, -1), `+torn+`]) }
			finally { await scheduler.wait(5) }`, "Error: ReadableStream received over RPC...")
		s.logged("has run", 0)
		s.logged("cancelled", 1)

		s.is(stub+`await (await stub.run("return drip(1, -1)")).cancel(); return 1`, "1")
		s.logged("cancelled", 2)
		s.is(stub+`await stub.run("return [drip(1, -1), drip(1, -1)]"); return 1`, "1")
		s.logged("cancelled", 4)
	})
}

func TestCallWithAStreamKeepsItsPlace(t *testing.T) {
	withRPC(t, 0, func(s site) {
		s.is(roomStub+`stub.note(1, drip(100, 3)); stub.note(2, drip(700, -1))
			stub.note(3, new Response("a")); return stub.note(4)`, "[1,2,3,4]")
		s.is(roomStub+`return stub.run("await read(arg); return this.notes", new ReadableStream({
			async pull(c) { await stub.note(5); c.close() } }, { highWaterMark: 0 }))`,
			"[1,2,3,4,5]")
		time.Sleep(time.Minute)
	})
}

// crowded makes an argument with too many streams for them to flow. The others are empty.
const crowded = `const crowded = (stream) => [stream,
	...Array.from({ length: 256 }, () => new ReadableStream({ start: (c) => c.close() }))];`

func TestCallsOvertakeASlowStreamThatCannotFlow(t *testing.T) {
	withRPC(t, 0, func(s site) {
		const stub = crowded + roomStub
		s.is(stub+`stub.note(1, crowded(drip(100, 3))); stub.note(2, new Response("a"))
			return stub.note(3)`, "[1,2,3]")
		s.is(stub+`return stub.note(5, crowded(new ReadableStream({ async pull(c) {
			await scheduler.wait(1); await stub.note(4); c.close() } })))`, "[1,2,3,4,5]")
		s.is(stub+`await stub.note(6, crowded(new ReadableStream()))`, "Error: context deadline...")
	})
}

func TestMethodWaitsForStreamsThatCannotFlow(t *testing.T) {
	slowtest.Only(t)
	withStubs(t, 1024, func(s site, stub string) {
		stub = crowded + stub
		s.is(stub+`return stub.run("return read(arg[0])", crowded(drip(700, 3)))`, `"aaa"`)
		s.is(stub+`await stub.run("console.log('has run')", crowded(`+tornLate+`))`, prematurely)
		s.is(stub+`await stub.run("console.log('has run')", crowded(drip(0, -1, 1 << 20)))`,
			"RangeError: cannot send the call: its arguments and their streams...")
		s.logged("has run", 0)
		synctest.Wait()
		s.wantNoBodies()
	})
}

func TestStreamsOfRPCPassTheOutputGate(t *testing.T) {
	withRPC(t, 0, func(s site) {
		const writes = `new ReadableStream({ async pull(c) { await scheduler.wait(100); ` +
			`ctx.storage.put('k', 1); c.enqueue('a'); c.close() } })`
		stream := s.open(roomStub + `
			await stub.run("env.DESK.run('await read(arg); console.log(42000)', ` + writes + `)")
			await stub.run("env.Room.getByName('b')" +
				".run('await read(arg); console.log(42000)', ` + writes + `)")
			return new Response(await stub.run("return ` + writes + `"))`)
		s.world.Hold()
		ctx, cancel := context.WithTimeout(s.t.Context(), 3*time.Second)
		defer cancel()
		if piece, _ := stream.Next(ctx); len(piece) > 0 {
			s.t.Errorf("%q has left before the write of its step was durable", piece)
		}
		s.logged("42000", 0)
		s.world.Release()
		if drain(stream) != "a" {
			s.t.Error("the stream has lost its piece")
		}
		s.logged("42000", 2)
	})
}

func TestBodiesOfRPCInCriticalSections(t *testing.T) {
	slowtest.Only(t)
	withRPC(t, 0, func(s site) {
		for _, to := range []string{"env.DESK", "env.Room.getByName('b')"} {
			call := `(async () => read(await ` + to + `.run('return drip(1, 2)', drip(1, 1))))")`
			s.is(roomStub+`return stub.run("return ctx.blockConcurrencyWhile`+call, `"aa"`)
			s.is(roomStub+`return stub.run("return ctx.storage.transaction`+call, `"aa"`)
		}
		s.is(roomStub+`await stub.run("await ctx.storage.put('k', arg)", new Response())`,
			"DataCloneError...")
	})
}

func TestLargeBodiesOfRPC(t *testing.T) {
	slowtest.Step(t, "large")
	withStubs(t, 1024, func(s site, stub string) {
		s.is(stub+`return await stub.run("return count(arg)", drip(0, 29, 1 << 20)) >> 20`, "29")
		s.is(stub+`await stub.run("", [new Uint8Array(31 << 20), drip(0, 1)])`,
			"RangeError: cannot send the call: its arguments have...")
		for arg, mib := range map[string]string{
			"[new Response(new Uint8Array(31 << 20)).body]":               "31",
			"[drip(0, 16, 1 << 20), drip(0, 1, 0), drip(0, 16, 1 << 20)]": "32",
			"Array.from({ length: 2048 }, () => drip(700, 2, 256))":       "1",
		} {
			s.is(stub+`return stub.run("let n = 0; for (const r of arg) n += await count(r); " +
				"return n / (1 << 20)", `+arg+`)`, mib)
		}
		s.is(stub+`const began = Date.now()
			return await stub.run("await arg.cancel(); return Date.now()", new ReadableStream({
				pull: c => c.enqueue(new Uint8Array(1 << 20)) })) - began < 1000`, "true")
		for result, mib := range map[string]string{
			"[drip(0, 150, 1 << 20)]": "150",
			"[1, 2, 3].map(() => new Response(new Uint8Array(12 << 20)).body)":                 "36",
			"Array.from({ length: 40 }, () => ReadableStream.from([new Uint8Array(1 << 20)]))": "40",
			"Array.from({ length: 2048 }, () => drip(1, 1, 512))":                              "1",
		} {
			s.is(stub+`let n = 0; for (const r of await stub.run("return `+result+`")) n += await count(r)
				return n / (1 << 20)`, mib)
		}
		synctest.Wait()
		before := strings.Count(s.world.Log(), "cancelled")
		s.is(stub+`await stub.run("return [drip(1, -1), new Uint8Array(31 << 20)]")`,
			"RangeError: cannot send the result...")
		s.logged("cancelled", before+1)
	})
}

func TestStreamsInArgumentsObeyTheBudget(t *testing.T) {
	slowtest.Only(t)
	withStubs(t, 32, func(s site, stub string) {
		s.is(stub+`return Promise.all([1, 2, 3, 4].map(() =>
			stub.run("return await count(arg) >> 20", drip(0, 400, 64 << 10))))`, "[25,25,25,25]")
		stub = crowded + stub
		s.is(stub+`return stub.run("", crowded(drip(0, 400, 64 << 10))).catch(e => e.overloaded)`,
			"true")
		s.is(stub+`return stub.run("return count(arg[0])", crowded(drip(0, 2, 1e6)))`, "2000000")
	})
}

func TestStreamInAResultFailsWhenItsObjectMoves(t *testing.T) {
	slowtest.Only(t)
	_ = onCluster(t, func(s site, c *nodetest.Cluster) error {
		s.want(feeds(`this.notes = [new ReadableStream({ start: c => c.enqueue("a") })]`), "")
		stream := s.open(roomStub + `return new Response((await stub.note(new Response("b")))[0])`)
		got := make(chan string)
		go func() { got <- drain(stream) }()
		c.Move("Room", "a")
		if text := <-got; !strings.HasPrefix(text, "a! Error: The response has ended early") {
			s.t.Error(text)
		}
		return nil
	})
}
