package js_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

const compressing = `import { DurableObject } from "cloudflare:workers"
import { Buffer } from "node:buffer"
import { scryptSync } from "node:crypto"
import zlib from "node:zlib"
const megabyte = zlib.gzipSync(new Uint8Array(1 << 20), { level: 1 })
const repeat = (n) => Buffer.concat(Array(n).fill(megabyte))
const attempt = (f) => { try { f() } catch (e) { return e.name } }
const begin = () => {
  const writer = new DecompressionStream("gzip").writable.getWriter()
  return writer.write(megabyte.subarray(0, 20)).then(() => writer)
}
const compressAll = async (length, size) => [...new Set(await Promise.all(Array.from({ length },
  () => new Response(new Blob([new Uint8Array(size)]).stream()
    .pipeThrough(new CompressionStream("gzip"))).bytes()
    .then((b) => zlib.gunzipSync(b).length, (e) => e.name))))].sort()
export class Test extends DurableObject {
  whole() { return attempt(() => zlib.gunzipSync(repeat(64))) }
  scrypt() { return attempt(() => scryptSync("", "", 8, { N: 1 << 16, maxmem: 1e9 })) }
  stream(n) {
    let size = 0
    return new Promise((done) => zlib.createGunzip().end(repeat(n))
      .on("data", (chunk) => { size += chunk.length }).on("end", () => done(size >> 20)))
  }
  async drop(n) { for (let i = 0; i < 4 * n; i++) this.last = await begin(); return n }
  async small(n) { return (await compressAll(n, 100)).join() }
  async large(n) { return (await compressAll(n / 2, 70_000)).at(-1) }
  async keep(n) {
    const all = []
    try { while (all.length < 4 * n) all.push(await begin()) } catch (e) {
      return new Uint8Array(600 << 10) && e.name // there is room to handle the refusal
    }
  }
}`

// The bubble also fails if the goroutine of a decoder outlives its isolate.
func TestCompressionAndScryptKeepToTheMemoryLimit(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		w := jstest.NewWith(t, js.Config{Memory: 16 << 20}, jstest.NewProgram(compressing))
		const refused = `"RangeError"`
		for _, c := range [][2]string{{"whole", refused}, {"scrypt", refused}, {"stream", "64"},
			{"small", `"100"`}, {"large", refused}, {"drop", "64"}, {"keep", refused}} {
			if got := w.Call("Test/a", c[0], 64); got != c[1] {
				t.Errorf("%s: got %s, want %s", c[0], got, c[1])
			}
		}
	})
}

func TestCPULimitEndsDecompression(t *testing.T) {
	slowtest.Only(t)
	p := jstest.NewProgram(compressing)
	p.CPU = 100 * time.Millisecond
	got := jstest.NewWith(t, js.Config{}, p).Call("Test/a", "stream", 2000)
	if !strings.Contains(got, "CPU time limit") {
		t.Errorf("got %s", got)
	}
}
