package js_test

import (
	"fmt"
	"testing"
	"time"
)

// withEachTarget is withEachPeer for a stub c of an RpcTarget. chunks returns the chunks of a
// stream as text, and then its error.
func withEachTarget(t *testing.T, cases ...string) {
	const prelude = `const c = await peer.run("return new Counter()")
		const chunks = async (stream, all = []) => {
		  try { for await (const b of stream) all.push(new TextDecoder().decode(b.buffer)) }
		  catch (e) { all.push(e.cause?.message ?? e.message) }
		  return all
		};`
	for i := 0; i < len(cases); i += 2 {
		cases[i] = prelude + cases[i]
	}
	withEachPeer(t, cases...)
}

func TestAStreamThroughAStubKeepsItsChunks(t *testing.T) {
	withEachTarget(t,
		`return chunks(await c.run("return ReadableStream.from(['a', 'bc', '', 'def', 'g'])"))`,
		`["a","bc","def","g"]`,
		// The source fills one buffer again and again.
		`const all = await chunks(await c.run("const u = new Uint8Array(1); let n = 0;" +
		  "return new ReadableStream({ pull(to) { u[0] = 48 + n % 10;" +
		  "n++ < 600 ? to.enqueue(u) : to.close() } }, { highWaterMark: 0 })"))
		return [all.length, all.every((text, i) => text == i % 10)]`, `[600,true]`,
		`return (await chunks(await c.run("return ReadableStream.from(" +
		  "[1, 5000, 2, 100_000, 3].map((n) => 'x'.repeat(n)))"))).map((text) => text.length)`,
		`[1,5000,2,100000,3]`,
		`return chunks(await c.run("return ReadableStream.from((function* () {" +
		  "yield* 'abcd'; throw new Error('torn') })())"))`, `["a","b","c","d","torn"]`,
	)
}

func TestReadyChunksShareTheCallOfAStub(t *testing.T) {
	withPushPath(t, 0, func(s site, path *pushPath) {
		const lines = `ReadableStream.from(Array(600).fill(new Uint8Array(10)))`
		for _, body := range []string{
			`await new Response(await c.run("return ` + lines + `")).bytes()`,
			`await c.run("await new Response(a).bytes()", ` + lines + `)`,
			`await ` + lines + `.pipeTo(await c.run("return new WritableStream()"))`,
			`await c.run("await ` + lines + `.pipeTo(a)", new WritableStream())`,
		} {
			before := path.calls.Load()
			s.is(`const c = await `+room+`.run("return new Counter()");`+body+`; return 1`, "1")
			if calls := path.calls.Load() - before; calls > 50 {
				t.Errorf("%s\nhas taken %d calls", body, calls)
			}
		}
	})
}

func TestAChunkThroughAStubWaitsForNoOther(t *testing.T) {
	withEachTarget(t,
		`const began = Date.now(), times = []
		for await (const _ of await c.run("return ReadableStream.from((async function* () {" +
		  "for (let i = 0; i < 3; i++) { yield* 'ab'; await scheduler.wait(100) } })())")) {
		  times.push(Date.now() - began)
		}
		return times`, `[0,0,100,100,200,200]`,
		`const began = Date.now(), times = []
		await c.run("const w = a.getWriter(); for (let i = 0; i < 3; i++) {" +
		  "for (const text of 'abc') await w.write(text); await scheduler.wait(100) }",
		  new WritableStream({ write() { times.push(Date.now() - began) } }))
		return times`, `[0,0,0,100,100,100,200,200,200]`,
	)
}

func TestAStreamThroughAStubWaitsForItsSlowerSide(t *testing.T) {
	for size, most := range map[int]int{1: 600, 20_000: 10} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			withEachTarget(t,
				fmt.Sprintf(`let made = 0
				await c.run("await a.getReader().read(); await scheduler.wait(1000)",
				  new ReadableStream({ pull(to) { made++; to.enqueue(new Uint8Array(%d)) } }))
				return made < %d`, size, most), "true",
				fmt.Sprintf(`let made = 0
				new ReadableStream({ pull(to) { made++; to.enqueue(new Uint8Array(%d)) } })
				  .pipeTo(await c.run("let n = 0; return new WritableStream(" +
				    "{ write: () => n++ && scheduler.wait(2000) })")).catch(() => {})
				await scheduler.wait(1000); return made < %d`, size, most), "true",
			)
		})
	}
}

func TestAReceivedWritableStreamLosesNoChunk(t *testing.T) {
	const sink = `const seen = [], sink = new WritableStream({
		  async write(chunk) {
		    if (chunk === "bad") throw new Error("full")
		    seen.push(chunk.byteLength ? chunk.constructor.name + new Uint8Array(chunk) : chunk)
		  },
		  abort() { seen.push("aborted") } })
		const write = (code, arg) => c.run("const w = a.getWriter();" + code, sink, arg);`
	withEachTarget(t,
		sink+`await write("const u = new Uint8Array(1);" +
		  "for (u[0] = 1; u[0] < 5; u[0]++) await w.write(u);" +
		  "for (const x of [u.buffer, 'text', { n: 1 }, 7, 'last']) await w.write(x);" +
		  "await w.close()")
		return seen`, `["Uint8Array1","Uint8Array2","Uint8Array3","Uint8Array4","ArrayBuffer5",`+
			`"text",{"n":1},7,"last"]`,
		// They come before a result, a call and an abort.
		sink+`await write("for (const x of 'abcd') await w.write(x)"); return seen.slice(0, 4)`,
		`["a","b","c","d"]`,
		sink+`return write("for (const x of 'abcd') await w.write(x); return b()", () => seen)`,
		`["a","b","c","d"]`,
		sink+`await write("for (const x of 'abcd') await w.write(x); await w.abort()")
		await scheduler.wait(1); return seen`, `["a","b","c","d","aborted"]`,
		sink+`await write("for (const x of ['a', 'b', 'bad', 'c']) await w.write(x);" +
		  "await w.close()")`,
		"Error: full",
	)
}

func TestAWriteThatIsAwaitedHasReachedTheSink(t *testing.T) {
	const sink = `const seen = [], sink = new WritableStream({
		  async write(chunk) { await scheduler.wait(10); seen.push(chunk[0]) } });`
	withEachTarget(t,
		sink+`await c.run("const w = a.getWriter(); for (const x of 'abcd') await w.write(x)", sink)
		return seen.slice()`, `["a","b","c","d"]`,
		sink+`await c.run("await ReadableStream.from('abcd').pipeTo(a, { preventClose: true })", sink)
		return seen.slice()`, `["a","b","c","d"]`,
		// The source fills one buffer again and again.
		sink+`await c.run("const u = new Uint8Array(1); await new ReadableStream({" +
		  "pull(to) { u[0]++ < 4 ? to.enqueue(u) : to.close() } }, { highWaterMark: 0 }).pipeTo(a)",
		  sink)
		return seen`, `[1,2,3,4]`,
	)
}

func TestWrittenChunksOutliveTheirRequests(t *testing.T) {
	withPeers(t, func(s site) {
		const (
			sink = `new WritableStream({ async write(x) { await scheduler.wait(100); ` +
				`console.log('got', x) } })`
			writes = `const w = a.getWriter(); for (const x of 'abcd') await w.write(x)`
		)
		s.is(`const a = await `+room+`.run("return `+sink+`");`+writes+`; return 1`, "1")
		s.is(`await `+room+`.run("`+writes+`", `+sink+`); return 1`, "1")
		time.Sleep(time.Second) // virtual
		s.logged("got d", 2)
	})
}

func TestAStubsMethodMaySaveAStreamInTheBackground(t *testing.T) {
	withPeers(t, func(s site) {
		for i, peer := range []string{room, "ctx.exports.Back"} {
			s.is(`const c = await `+peer+`.run("return Object.assign(new Counter(), { ctx })")
				await c.run("ctx.waitUntil(scheduler.wait(2000).then(() => new Response(a).text())" +
				  ".then((text) => console.log('saved', text)))",
				  ReadableStream.from((async function* () {
				    for (const text of "abc") yield await scheduler.wait(1000).then(() => text)
				  })()))
				return 1`, "1")
			time.Sleep(10 * time.Second) // virtual
			s.logged("saved abc", i+1)
		}
	})
}

func TestCancellingAStreamOfAStubReachesAnIdleSource(t *testing.T) {
	withEachTarget(t, `let isCancelled = false
		await c.run("const r = a.getReader(); r.read(); await scheduler.wait(100); await r.cancel()",
		  new ReadableStream({ cancel() { isCancelled = true } }))
		await scheduler.wait(100); return isCancelled`, "true",
		`const r = (await c.run("return new ReadableStream(" +
		  "{ cancel() { shared.log.push('end') } })")).getReader()
		r.read(); await scheduler.wait(100); await r.cancel()
		return (await c.run("return settle()")).includes("end")`, "true",
	)
}

func TestASourceWithoutAQueueIsNotReadAheadOfAStub(t *testing.T) {
	withEachTarget(t, `const r = (await c.run("shared.taken = 0; return new ReadableStream(" +
		  "{ pull(to) { to.enqueue(new Uint8Array([++shared.taken])) } }, { highWaterMark: 0 })"))
		  .getReader()
		const got = [(await r.read()).value[0], (await r.read()).value[0]]
		await scheduler.wait(100); await r.cancel()
		return [got, await c.run("return shared.taken")]`, "[[1,2],2]")
}
