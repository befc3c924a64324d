package js_test

import (
	"math"
	"runtime"
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/stores/kv"
	"github.com/ringfence/ringfence/actor/workers/stores/r2"
)

const copiesCode = `import { DurableObject } from "cloudflare:workers"
const other = (env) => env.Room.getByName("other")
const operations = {
  rpc: (env, _, v) => other(env).echo(v),
  rpcString: (env, _, v) => other(env).echo("x".repeat(v.length)),
  put: (_, storage, v) => storage.put("k", v),
  get: (_, storage) => storage.get("k"),
  kvPut: (env, _, v) => env.KV.put("k", v),
  kvGet: (env) => env.KV.get("k", "arrayBuffer"),
  r2Put: (env, _, v) => env.FILES.put("k", v),
  r2Get: async (env) => (await env.FILES.get("k")).arrayBuffer(),
}
export class Room extends DurableObject {
  echo(v) { return v }
  async run([name, size]) {
    await operations[name](this.env, this.ctx.storage, new Uint8Array(size))
  }
  // Returns the operations that have shown a change of their argument or of an earlier result.
  async scribble(size) {
    const wrong = []
    for (const [name, operation] of Object.entries(operations)) {
      const v = new Uint8Array(size).fill(7)
      const pending = operation(this.env, this.ctx.storage, v)
      v.fill(0)
      const result = await pending
      if (!/rpc$|get/i.test(name)) continue
      for (let i = 0, got = result; i < 2; i++) {
        const bytes = got instanceof ArrayBuffer ? new Uint8Array(got) : got
        if (bytes.length !== size || bytes.includes(0)) wrong.push(name)
        bytes.fill(0)
        got = await operation(this.env, this.ctx.storage, v.fill(7))
      }
    }
    return wrong
  }
}`

func startCopies(t *testing.T, p *program.Program) *jstest.World {
	p.External = []binding.Binding{{Kind: binding.KV, Name: "KV", Target: "notes"},
		{Kind: binding.R2, Name: "FILES", Target: "files"}}
	return jstest.NewWith(t, js.Config{}, p, kv.NewClass(nil), r2.NewClass(nil), r2.BlobClass)
}

func TestBuffersStayTheirOwners(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := startCopies(t, jstest.NewProgram(copiesCode))
		for _, size := range []int{10, 100_000, 1_200_000} {
			if got := w.Call("Room/a", "scribble", size); got != "[]" {
				t.Errorf("%d bytes: %s", size, got)
			}
		}
	})
}

// This test must not be parallel, because allocations are counted for the whole process. It has no
// connection and no disk, whose copies other tests count.
func TestLargeValuesAreRarelyCopied(t *testing.T) {
	p := jstest.NewProgram(copiesCode)
	if p.Engine == program.V8 {
		t.Skip("values cross a pipe to V8")
	}
	synctest.Test(t, func(t *testing.T) {
		const size = 1_000_000
		w := startCopies(t, p)
		for _, c := range []struct {
			name   string
			copies float64
		}{{"rpc", 4}, {"rpcString", 6}, {"put", 3}, {"get", 1}, {"kvPut", 5}, {"kvGet", 2},
			{"r2Put", 5}, {"r2Get", 1}} {
			least := math.Inf(1)
			for range 3 {
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				if got := w.Call("Room/a", "run", []any{c.name, size}); got != "null" {
					t.Fatalf("%s: %s", c.name, got)
				}
				runtime.ReadMemStats(&after)
				least = min(least, float64(after.TotalAlloc-before.TotalAlloc)/size)
			}
			if least > c.copies+0.5 {
				t.Errorf("%s: %.1f copies, want %v", c.name, least, c.copies)
			}
		}
	})
}
