package js_test

import (
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/stores/d1"
	"github.com/ringfence/ringfence/actor/workers/stores/kv"
	"github.com/ringfence/ringfence/actor/workers/stores/r2"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestStoreCallsObeyTheGatesOfTheirObject(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := jstest.NewProgram(`import { DurableObject } from "cloudflare:workers"
		export class Room extends DurableObject {
		  get() { return this.ctx.blockConcurrencyWhile(() => this.env.KV.get("k")) }
		  put(text) {
		    this.ctx.storage.kv.put("k", text)
		    return this.env.KV.put("k", text)
		  }
		  transact() { return this.ctx.storage.transaction(() => this.env.KV.put("k", "within")) }
		}`)
		p.External = []binding.Binding{{Kind: binding.KV, Name: "KV", Target: "notes"}}
		w := jstest.NewWith(t, js.Config{}, p, kv.NewClass(nil))
		w.Call("Room/a", "put", "kept")
		w.Call("Room/a", "transact", nil)
		w.FailCommit()
		w.Call("Room/a", "put", "lost")
		synctest.Wait()
		if got := w.Call("Room/a", "get", nil); got != `"within"` {
			t.Errorf("after the object has lost its write, the store has %s", got)
		}
	})
}

// Wrangler throws the same errors.
func TestUsedUpStreamIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := jstest.NewProgram(`import { DurableObject } from "cloudflare:workers"
		const read = async (stream, bytes) => {
		  const reader = stream.getReader({ mode: "byob" })
		  await reader.read(new Uint8Array(bytes))
		  reader.releaseLock()
		}
		const uses = {
		  empty() {},
		  drained: (stream) => stream.pipeTo(new WritableStream()),
		  cancelled: (stream) => stream.cancel(),
		  begun: (stream) => read(stream, 2),
		  exhausted: (stream) => read(stream, 6), // but it has not ended yet
		}
		async function makeResponse(use) {
		  if (use === "empty") return new Response("")
		  const { readable, writable } = new FixedLengthStream(6), writer = writable.getWriter()
		  const response = new Response(readable)
		  writer.write("abcdef").catch(() => {})
		  if (use === "drained") writer.close()
		  await uses[use](response.body)
		  if (use !== "drained") writer.close().catch(() => {})
		  return response
		}
		const readText = (body) => (body instanceof Response ? body : new Response(body)).text()
		const sinks = {
		  put: ({ FILES }, r) => FILES.put("k", r.body).then(() => FILES.get("k")).then(f => f.text()),
		  async uploadPart({ FILES }, r) {
		    const upload = await FILES.createMultipartUpload("k")
		    await upload.complete([await upload.uploadPart(1, r.body)])
		    return (await FILES.get("k")).text()
		  },
		  kv: ({ KV }, r) => KV.put("k", r.body).then(() => KV.get("k")),
		  async kvOfOwnStream({ KV }) {
		    const own = ReadableStream.from(["ab", "cdef"].map((s) => new TextEncoder().encode(s)))
		    const reader = own.getReader()
		    await reader.read()
		    reader.releaseLock()
		    return KV.put("k", own).then(() => KV.get("k"))
		  },
		  cache: (_, r) => caches.default.put("http://a/", r).then(() => "kept"),
		  argument: ({ Room }, r) => Room.getByName("b").take(r.body),
		  response: ({ Room }, r) => Room.getByName("b").take(r),
		  result: ({ Room }, _, use) => Room.getByName("b").give(use).then(readText),
		}
		export class Room extends DurableObject {
		  take(body) { return readText(body) }
		  async give(use) { return (await makeResponse(use)).body }
		  async pass([sink, use]) {
		    const { FILES, KV } = this.env
		    await Promise.all([FILES.put("k", "old"), KV.put("k", "old")])
		    return sinks[sink](this.env, await makeResponse(use), use).catch(async (e) =>
		      e + " " + await (await FILES.get("k")).text() + " " + await KV.get("k"))
		  }
		}`)
		p.External = []binding.Binding{{Kind: binding.KV, Name: "KV", Target: "notes"},
			{Kind: binding.R2, Name: "FILES", Target: "files"}}
		w := jstest.NewWith(t, js.Config{}, p, kv.NewClass(nil), r2.NewClass(nil), r2.BlobClass)
		const disturbed = `^"TypeError: This ReadableStream is disturbed. old old"`
		expect := func(sink, use, pattern string) {
			got := w.Call("Room/a", "pass", []string{sink, use})
			if !regexp.MustCompile(pattern).MatchString(got) {
				t.Errorf("%s, %s stream: got %s, want %s", sink, use, got, pattern)
			}
		}
		for _, sink := range []string{"put", "uploadPart", "kv", "argument", "response", "result"} {
			expect(sink, "drained", disturbed)
			expect(sink, "cancelled", disturbed)
			expect(sink, "exhausted", `Error: .* old old"`)
			expect(sink, "empty", `^""`)
		}
		for _, sink := range []string{"put", "uploadPart", "kv"} {
			expect(sink, "begun", disturbed)
		}
		for _, sink := range []string{"argument", "response", "result", "kvOfOwnStream"} {
			expect(sink, "begun", `^"cdef"`)
		}
		expect("cache", "drained", "TypeError: Body has already been used")
		expect("cache", "cancelled", "TypeError: Body has already been used")
		expect("cache", "begun", "kept")
		expect("cache", "empty", "kept")
	})
}

func TestBufferThatChangesDuringItsUploadIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := jstest.NewProgram(`import { DurableObject } from "cloudflare:workers"
		export class Room extends DurableObject {
		  async put([mib, reuses]) {
		    const { FILES } = this.env, bytes = new Uint8Array(mib << 20).fill(mib)
		    const put = FILES.put("k", bytes).then(() => "stored", (e) => e.name)
		    if (reuses) bytes.fill(0)
		    return [await put, ...await (await FILES.get("k", { range: { suffix: 1 } })).bytes()]
		  }
		}`)
		p.External = []binding.Binding{{Kind: binding.R2, Name: "FILES", Target: "files"}}
		w := jstest.NewWith(t, js.Config{}, p, r2.NewClass(nil), r2.BlobClass)
		for _, c := range []struct {
			mib    int
			reuses bool
			want   string
		}{{2, true, `["stored",2]`}, {17, true, `["TypeError",2]`}, {17, false, `["stored",17]`}} {
			if got := w.Call("Room/a", "put", []any{c.mib, c.reuses}); got != c.want {
				t.Errorf("%+v: got %s", c, got)
			}
		}
	})
}

func TestBlobsOfD1FailOnlyTheirOwnQuery(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		p := jstest.NewProgram(`import { DurableObject } from "cloudflare:workers"
		export class Room extends DurableObject {
		  read([rows, size]) {
		    return this.env.DB.prepare("SELECT zeroblob(?) FROM generate_series(1, ?)").bind(size, rows)
		      .raw().then((all) => all.filter(([b]) => Array.isArray(b) && b[size - 1] === 0).length,
		        (e) => e.message)
		  }
		}`)
		p.External = []binding.Binding{{Kind: binding.D1, Name: "DB", Target: "db"}}
		w := jstest.NewWith(t, js.Config{Memory: 32 << 20}, p, d1.Class)
		const refused = `"D1_ERROR: cannot return the blobs`
		for _, c := range []struct {
			rows, size int
			want       string
		}{{6, 250_000, "6"}, {1, 3_000_000, refused}, {3000, 1000, refused}, {1500, 1000, "1500"}} {
			if js.OnV8 && c.rows == 3000 { // its arrays take half as much
				c.rows = 6000
			}
			if got := w.Call("Room/a", "read", []int{c.rows, c.size}); !strings.HasPrefix(got, c.want) {
				t.Errorf("%d blobs of %d bytes: got %s, want %s", c.rows, c.size, got, c.want)
			}
		}
	})
}

func TestRowsOfD1HaveOnlyWhatJSONCarries(t *testing.T) {
	p := jstest.NewProgram(`import { DurableObject } from "cloudflare:workers"
		import { inspect } from "node:util"
		export class Room extends DurableObject {
		  async read(columns) {
		    const query = this.env.DB.prepare("SELECT " + columns + " FROM generate_series(1, 2)")
		    const rows = [(await query.all()).results[1], await query.first(), (await query.raw())[1]]
		    return rows.map((row) => inspect(Object.values(row))).join() + Object.keys(rows[0])
		  }
		}`)
	p.External = []binding.Binding{{Kind: binding.D1, Name: "DB", Target: "db"}}
	w := jstest.NewWith(t, js.Config{}, p, d1.Class)
	for cell, want := range map[string]string{"1.5": "1.5", "'a'": "'a'", "1e999": "null",
		"-0.0": "0", "1 << 60": "1152921504606847000", "x'07'": "[ 7 ]"} {
		want = `"` + strings.Repeat(",[ 1, "+want+" ]", 3)[1:] + `a,__proto__"`
		if got := w.Call("Room/a", "read", "1 a, "+cell+" __proto__"); got != want {
			t.Errorf("%s: got %s, want %s", cell, got, want)
		}
	}
}

func TestRPCPassesTheResultsOfR2(t *testing.T) {
	withStores(t, js.Config{}, func(s site) {
		s.is(`const room = env.Room.getByName("a"), pass = async (v) => (await room.note(v)).pop()
		const put = await env.FILES.put("a", "0123", { httpMetadata: { contentType: "a/b" } })
		const same = async (v) => JSON.stringify(await pass(v)) === JSON.stringify(v)
		const head = await env.FILES.head("a"), headers = new Headers()
		;(await pass(head)).writeHttpMetadata(headers)
		const all = [await same(put), await same(head), await same(await env.FILES.list())]
		const got = await pass(await env.FILES.get("a", { range: { offset: 1 } }))
		return [...all, ...headers, got.size, await got.text()]`,
			`[true,true,true,["content-type","a/b"],4,"123"]`)
	})
}
