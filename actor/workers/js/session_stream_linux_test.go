package js_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
)

// streamCode moves n chunks of a size between a request and an object. With a pause, the source
// waits for a timer before each chunk.
const streamCode = `import { DurableObject, RpcTarget } from "cloudflare:workers"
const make = (n, size, pauses) => new ReadableStream({ pull(to) {
  const next = () => n-- ? to.enqueue(new Uint8Array(size)) : to.close()
  return pauses ? scheduler.wait(1).then(next) : next()
} })
const count = async (stream) => (await new Response(stream).arrayBuffer()).byteLength
async function drain(fill, size = 0) {
  await fill(new WritableStream({ write(chunk) { size += chunk.length } }))
  return size
}
class Session extends RpcTarget {
  make(...shape) { return make(...shape) }
  count(stream) { return count(stream) }
}
export class Log extends DurableObject {
  open() { return new Session() }
  make(...shape) { return make(...shape) }
  count(stream) { return count(stream) }
  fill(sink, ...shape) { return make(...shape).pipeTo(sink) }
}
const ways = {
  "result/direct": async (log, shape) => count(await log.make(...shape)),
  "result/stub": async (log, shape) => count(await log.open().make(...shape)),
  "argument/direct": (log, shape) => log.count(make(...shape)),
  "argument/stub": (log, shape) => log.open().count(make(...shape)),
  "writable/direct": (log, shape) => drain(async (sink) => (await log.make(...shape)).pipeTo(sink)),
  "writable/stub": (log, shape) => drain((sink) => log.fill(sink, ...shape)),
}
export default { async fetch({ url }, env) {
  const { pathname, search } = new URL(url), shape = search.slice(1).split(",").map(Number)
  return Response.json(await ways[pathname.slice(1)](env.Log.getByName("a"), shape))
} }`

// BenchmarkStreams reports the CPU time of a stream through a stub, and its ratio to the same
// stream in a call of the object itself.
func BenchmarkStreams(b *testing.B) {
	w := jstest.New(b, streamCode)
	for _, shape := range []struct {
		name            string
		n, size, pauses int
	}{{"lines", 2000, 100, 0}, {"blocks", 200, 64 << 10, 0}, {"paced", 200, 100, 1}} {
		run := func(b *testing.B, way string) time.Duration {
			r := &js.Request{Method: "GET",
				URL: fmt.Sprintf("http://a/%s?%d,%d,%d", way, shape.n, shape.size, shape.pauses)}
			before := cpuTime("self")
			resp, err := w.Runtime.Fetch(b.Context(), w.Source.Program.Load(), r)
			if err != nil || string(resp.Body) != fmt.Sprint(shape.n*shape.size) {
				b.Fatalf("%s: got %+v, %v", way, resp, err)
			}
			return cpuTime("self") - before
		}

		for _, c := range []struct{ name, direct, stub string }{
			{"result", "result/direct", "result/stub"},
			{"argument", "argument/direct", "argument/stub"},
			{"writable", "writable/direct", "writable/stub"},
		} {
			b.Run(shape.name+"/"+c.name, func(b *testing.B) {
				run(b, c.direct) // these load the modules
				run(b, c.stub)

				var direct, stub time.Duration
				for b.Loop() {
					direct += run(b, c.direct)
					stub += run(b, c.stub)
				}
				b.ReportMetric(direct.Seconds()*1000/float64(b.N), "direct-cpu-ms")
				b.ReportMetric(stub.Seconds()*1000/float64(b.N), "stub-cpu-ms")
				b.ReportMetric(float64(stub)/float64(direct), "ratio")
			})
		}
	}
}

// cpuTime returns the CPU time of the threads of a process, and of its children, such as V8's.
func cpuTime(pid string) (total time.Duration) {
	threads, _ := filepath.Glob("/proc/" + pid + "/task/*")
	for _, thread := range threads {
		var nanos int64
		text, _ := os.ReadFile(thread + "/schedstat") // the thread may have ended
		fmt.Sscan(string(text), &nanos)
		total += time.Duration(nanos)

		children, _ := os.ReadFile(thread + "/children")
		for _, child := range strings.Fields(string(children)) {
			total += cpuTime(child)
		}
	}
	return total
}
