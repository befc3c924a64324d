package js_test

import (
	"bytes"
	"context"
	"io"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

const (
	prematurely = "Error: ReadableStream received over RPC disconnected prematurely."
	// tornLate fails after gatherTime.
	tornLate = `new ReadableStream({ start: c => c.enqueue("a"),
		async pull() { await scheduler.wait(2000); throw new Error("torn") } })`
	// numbered has 700,000 bytes, which differ by their position. The method of checks counts them.
	numbered = `ReadableStream.from([new Uint8Array(7e5).map((_, i) => i % 251)])`
	checks   = `for (let r; !(r = await this.reader.read()).done;)` +
		`for (const b of r.value) if (b !== this.n++ % 251) return -1; return this.n`
)

func TestSlowStreamFlowsWhileItsMethodRuns(t *testing.T) {
	withStubs(t, 0, func(s site, stub string) {
		s.is(stub+`const { readable, writable } = new IdentityTransformStream()
			writable.getWriter().write(bytes("abc"))
			return stub.run("return (await arg.getReader().read()).value.length", readable)`, "3")
		s.is(stub+`return stub.run(
			"return [await read(arg[2]), await read(arg[1]), await arg[0].text()]",
			[new Response(drip(700, 3)), drip(1, 1), drip(70000, 2)])`, `["aa","a","aaa"]`)
		s.is(stub+`return read(await stub.run("return arg", drip(700, 5)))`, `"aaaaa"`)
		s.is(stub+`return stub.run("return env.Room.getByName('b').run('return read(arg)', arg)",
			drip(700, 5))`, `"aaaaa"`)
		s.is(stub+`return stub.run("return arg.tell(await read(arg.stream))",
			{ stream: drip(700, 3), tell: text => text + "!" })`, `"aaa!"`)

		s.is(stub+`await stub.run("console.log('has run'); await read(arg)", `+tornLate+`)`,
			prematurely)
		s.logged("has run", 1)
		s.is(stub+`await read(await stub.run("return arg", `+tornLate+`))`, prematurely)
		time.Sleep(6 * time.Minute) // the object has left the first stream partly read
	})
}

func TestStreamThatNobodyReadsIsCancelled(t *testing.T) {
	withStubs(t, 0, func(s site, stub string) {
		for i, code := range []string{"", "await arg.cancel()", "throw 1"} {
			s.is(stub+`await stub.run("`+code+`", drip(700, -1, 20000)).catch(() => {})
				await scheduler.wait(35000); console.log("ends"); return 1`, "1")
			s.logged("cancelled", i+1)
			log := s.world.Log()
			if strings.LastIndex(log, "cancelled") > strings.LastIndex(log, "ends") {
				s.t.Errorf("after %q, the stream has lasted as long as its caller", code)
			}
		}
	})
}

func TestObjectKeepsAGatheredStreamOutsideTheBudget(t *testing.T) {
	slowtest.Only(t)
	withRPC(t, 0, func(s site) {
		for _, first := range []string{"0", "(await this.reader.read()).value.length"} {
			s.is(roomStub+`await stub.run("this.reader = arg.getReader(); this.n = `+first+`", `+
				numbered+`); return 1`, "1")
			s.wantNoBodies()
			s.is(roomStub+`await scheduler.wait(40000); return stub.run("`+checks+`")`, "700000")
		}
	})
}

func TestEachReadOfAnArgumentEndsTheStep(t *testing.T) {
	slowtest.Only(t)
	const saves = `const { sql } = ctx.storage; ` +
		`sql.exec('CREATE TABLE IF NOT EXISTS t (b BLOB)'); ` +
		`for await (const b of arg ?? this.kept) sql.exec('INSERT INTO t VALUES (?)', b); ` +
		`return sql.exec('SELECT sum(length(b)) AS n FROM t').one().n`
	withRPC(t, 0, func(s site) {
		s.is(roomStub+`return stub.run("`+saves+`", drip(0, 12, 1e6))`, "12000000")
		s.is(roomStub+`await stub.run("this.kept = arg", drip(0, 12, 1e6)); await scheduler.wait(10)
			return stub.run("`+saves+`")`, "24000000")
	})
}

func TestPiecesThatFlowPassTheOutputGate(t *testing.T) {
	withStubs(t, 0, func(s site, stub string) {
		s.is(`await env.Room.getByName("sender").run(`+"`"+stub+`
			stub.run("for await (const _ of arg) console.log(42000)",
				new ReadableStream({ async pull(c) {
				await scheduler.wait(2000); ctx.storage.put("k", 1); c.enqueue("a");
					c.close() } }))`+
			"`); return 1", "1")
		time.Sleep(1500 * time.Millisecond)
		s.world.Hold()
		time.Sleep(2 * time.Second)
		s.logged("42000", 0)
		s.world.Release()
		s.logged("42000", 1)
	})
}

func TestStreamFlowsInCriticalSections(t *testing.T) {
	withRPC(t, 0, func(s site) {
		s.is(roomStub+`return stub.run("return ctx.blockConcurrencyWhile(() => env.Room.getByName('b')" +
			".run('return ctx.blockConcurrencyWhile(() => read(arg))', drip(700, 3)))")`, `"aaa"`)
	})
}

func TestRequestBodyFlowsToAMethod(t *testing.T) {
	withStubs(t, 0, func(s site, stub string) {
		s.wantEchoInPieces(stub+`return stub.run("return new Response(arg.body)", request)`, 3)
		reads := stub + `return new Response(await stub.run("return read(arg)", request.body))`
		got := s.upload(reads, io.ErrUnexpectedEOF, "a", "b")
		if got != "! "+prematurely && got != "! Error: Network connection lost." {
			s.t.Errorf("a cut upload gives %s", got)
		}
	})
}

// wantWholeStreams checks that the methods of a stub run only when their streams have ended.
func (s site) wantWholeStreams(stub string) {
	s.is(stub+`return stub.run("return [await read(arg[0]), await read(arg[1])]",
		[drip(700, 3), drip(1, 1)])`, `["aaa","a"]`)
	s.is(stub+`await stub.run("console.log('has run')", `+tornLate+`)`, prematurely)
	s.is(stub+`await stub.run("console.log('has run')", drip(0, -1, 1 << 20))`,
		"RangeError: cannot send the call: its arguments and their streams...")
	s.is(stub+`return await stub.run("return count(arg)", drip(50, 29, 1 << 20)) >> 20`, "29")
	s.logged("has run", 0)
}

// gatheringOwner refuses streams that flow, as the object of an old ID does once it only forwards.
type gatheringOwner struct{ actor.Ref }

func (o gatheringOwner) Start(ctx context.Context, method string, arg any,
	opts ...actor.CallOption) *actor.Pending {
	b := bytes.Replace(arg.(codec.SharedRaw), []byte("\xc1jsw"), []byte("\xc1js?"), 1)
	arg = codec.SharedRaw(b)
	return o.Ref.Start(ctx, method, arg, opts...)
}

func TestRefusedStreamsAreSentAgainWhole(t *testing.T) {
	slowtest.Only(t)
	withRPC(t, 1024, func(s site) {
		s.rt = js.New(js.Config{Budget: 1 << 30, Source: s.world.Source,
			Objects: func(id actor.ID) actor.Ref { return gatheringOwner{s.world.Ref(id.String())} }})
		defer s.rt.Close()
		s.wantWholeStreams(roomStub)
		time.Sleep(time.Second)
		s.wantNoBodies()
	})
}

// onRPCCluster is withRPC on three nodes.
func onRPCCluster(t *testing.T, test func(site, *nodetest.Cluster)) {
	_ = onCluster(t, func(s site, c *nodetest.Cluster) error { // it reports by itself
		s.program.Code = []byte(rpcCode)
		s.program.External = []binding.Binding{
			{Kind: binding.Service, Name: "DESK", Target: s.program.Worker, Export: "Desk"}}
		test(s, c)
		return nil
	})
}

func TestStreamThatTheSystemBreaksKeepsItsError(t *testing.T) {
	slowtest.Only(t)
	onRPCCluster(t, func(s site, c *nodetest.Cluster) {
		s.is(roomStub+`const source = env.Room.getByName("source")
			const stream = await source.run("setTimeout(() => ctx.abort(), 3000); return drip(700, -1)")
			return stub.run("return read(arg)", stream).catch(e => e.retryable ||
				e.durableObjectReset)`,
			"true")
	})
}

func measureHeap() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

func TestLargeStreamFlowsWithFlatMemory(t *testing.T) {
	slowtest.Only(t)
	onRPCCluster(t, func(s site, _ *nodetest.Cluster) {
		for _, stub := range []string{roomStub, deskStub} {
			s.is(stub+`return stub.run("return 1")`, "1")
			before, done := measureHeap(), make(chan struct{})
			go func() {
				defer close(done)
				s.is(stub+`return stub.run("return count(arg)", drip(1, 800, 250000))`, "200000000")
			}()
			var heap, charged []int // in MiB
			for running := true; running; {
				select {
				case <-done:
					running = false
				case <-time.After(40 * time.Millisecond):
					synctest.Wait()
					held := s.rt.Memory().Bytes
					heap = append(heap, (measureHeap()-before)>>20)
					charged = append(charged, (held["bodies"]+held["calls"])>>20)
				}
			}
			s.t.Logf("%s\nheap    %v\ncharged %v", stub, heap, charged)
			// The first 30 MiB are gathered.
			for _, mib := range [][]int{heap, charged} {
				if slices.Max(mib) > 45 || slices.Max(mib[len(mib)/2:]) > 12 {
					s.t.Errorf("%s: memory is not flat: %v MiB", stub, mib)
				}
			}
		}
	})
}

func TestStreamsFlowWhileTheirStubHasTheMostCallsInFlight(t *testing.T) {
	slowtest.Only(t)
	onRPCCluster(t, func(s site, _ *nodetest.Cluster) {
		s.is(roomStub+`const all = await Promise.allSettled(Array.from({ length: 1100 },
			() => stub.run("return read(arg)", drip(700, 2))))
			return [...new Set(all.map(r => r.value ?? String(r.reason)))]`, `["aa"]`)
	})
}

func TestGatheredStreamLastsAsLongAsItsMethod(t *testing.T) {
	slowtest.Only(t)
	withStubs(t, 0, func(s site, stub string) {
		for _, first := range []string{"0", "(await this.reader.read()).value.length"} {
			s.is(stub+`return stub.run("this.reader = arg.getReader(); this.n = `+first+
				`; await scheduler.wait(400000); `+checks+`", `+numbered+`)`, "700000")
		}
	})
}
