package js_test

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// httpCode adds to siteCode. serve(request, listener) answers with a new server, and notes the
// events of its request and response in seen.
const httpCode = `import { handleAsNodeRequest, httpServerHandler } from "cloudflare:node"
import { completeHTTP } from "node:internal/overrides"
const http = completeHTTP({}), seen = []
const serve = (request, listener) => httpServerHandler(http.createServer((req, res) => {
  for (const name of ["aborted", "close"]) req.on(name, () => seen.push("req " + name))
  for (const name of ["finish", "close"]) res.on(name, () => seen.push("res " + name))
  listener(req, res)
})).fetch(request)
Object.assign(globalThis, { http, seen, serve, handleAsNodeRequest })
`

func withHTTP(t *testing.T, test func(site)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := jstest.NewProgram(httpCode + siteCode)
		w := jstest.NewWith(t, js.Config{Isolates: 1}, p)
		s := site{t, w.Runtime, p, w}
		w.Runtime.Keep([]*program.Program{p})
		test(s)
		s.logged("Uncaught", 0)
	})
}

// serving returns the body of a fetch handler that runs the body of a listener.
func serving(listener string) string {
	return "return serve(request, async (req, res) => {" + listener + "})"
}

func inObject(body string) string { return fmt.Sprintf("return inside(%q)", body) }

const (
	takeSeen = `return new Response(seen.splice(0).sort().join())`
	finished = "req close,res close,res finish"
	aborted  = "req aborted,req close,res close"
)

func (s site) saw(events string) {
	s.t.Helper()
	synctest.Wait()
	s.want(takeSeen, events)
}

func TestNodeResponseWaitsForItsReader(t *testing.T) {
	slowtest.Only(t)
	withHTTP(t, func(s site) {
		const size = 200 << 15
		body := serving(`const piece = new Uint8Array(1 << 15)
			for (shared.sent = 0; shared.sent < 200; shared.sent++) {
				if (!res.write(piece.fill(97))) await new Promise(go => res.once("drain", go))
			}
			res.end()`)
		stream := s.open(body)
		_, _ = stream.Next(s.t.Context())
		synctest.Wait()
		s.is(`return shared.sent < 16`, "true")
		if rest := drain(stream); len(rest) < size-1<<17 || strings.Trim(rest, "a") != "" {
			s.t.Errorf("the rest has %d bytes, and ends in %q", len(rest), strings.Trim(rest, "a"))
		}
		s.saw(finished)
		if got := s.get(runs(inObject(body))); len(got) != size {
			s.t.Errorf("got %d bytes from an object, want %d", len(got), size)
		}
	})
}

// countedUpload has size bytes, and then fails with end.
type countedUpload struct {
	read atomic.Int64
	size int64
	end  error
}

func (u *countedUpload) Read(b []byte) (int, error) {
	n := min(int64(len(b)), u.size-u.read.Load())
	if n == 0 {
		return 0, u.end
	}
	u.read.Add(n)
	return int(n), nil
}

func (u *countedUpload) post(body string) *js.Request {
	r := runs(body)
	r.Method, r.Stream, r.Length = "POST", io.NopCloser(u), -1
	return r
}

func TestNodeRequestWaitsForItsReader(t *testing.T) {
	slowtest.Only(t)
	withHTTP(t, func(s site) {
		u, got := &countedUpload{size: 200 << 20, end: io.EOF}, make(chan string)
		go func() {
			got <- s.get(u.post(serving(`let n = 0
				req.on("data", chunk => n += chunk.length).once("data", () => req.pause())
				req.on("end", () => res.end(n + " " + req.headers["transfer-encoding"]))
				setTimeout(() => req.resume(), 1000)`)))
		}()
		synctest.Wait()
		if u.read.Load() > 1<<20 {
			s.t.Errorf("a paused request has read %d bytes", u.read.Load())
		}
		if got, want := <-got, fmt.Sprint(u.size, " chunked"); got != want {
			s.t.Errorf("got %s, want %s", got, want)
		}
		s.saw(finished)

		u = &countedUpload{size: 20 << 20, end: io.EOF}
		if got := s.get(u.post(serving(`req.pipe(res)`))); len(got) != int(u.size) {
			s.t.Errorf("the echo has %d bytes: %.100q", len(got), got)
		}
		s.saw(finished)
	})
}

func TestNodeRequestFailsWithItsUpload(t *testing.T) {
	withHTTP(t, func(s site) {
		u := &countedUpload{size: 1 << 20, end: io.ErrUnexpectedEOF}
		got := s.get(u.post(serving(`try { for await (const _ of req); }
			catch (e) { res.end([e.code, req.complete, req.aborted].join()) }`)))
		if got != "ECONNRESET,false,true" {
			s.t.Error(got)
		}
		s.saw(aborted + ",res finish")
	})
}

func TestNodeServerLearnsThatItsVisitorHasLeft(t *testing.T) {
	withHTTP(t, func(s site) {
		endless := serving(`const timer = setInterval(() => res.write("a"), 100)
			res.on("close", () => { clearInterval(timer); res.write("late"); res.end() })`)
		stream := s.open(endless)
		_, _ = stream.Next(s.t.Context())
		stream.Close()
		s.saw(aborted)

		ctx, cancel := context.WithTimeout(s.t.Context(), time.Second)
		defer cancel()
		slow := runs(serving(`await scheduler.wait(1e4)`))
		if _, err := s.rt.Fetch(ctx, s.program, slow); err == nil {
			s.t.Error("the Worker has answered")
		}
		s.saw(aborted)

		head := runs(endless)
		head.Method = "HEAD"
		s.get(head)
		s.saw(aborted)

		stream = s.open(inObject(endless))
		_, _ = stream.Next(s.t.Context())
		stream.Close()
		time.Sleep(time.Second)
		s.want(inObject(takeSeen), aborted)
	})
}

func TestNodeResponseThatFails(t *testing.T) {
	withHTTP(t, func(s site) {
		const hung = "! The Workers runtime canceled this request..."
		for listener, want := range map[string]string{
			``:                                  hung,
			`res.write("a")`:                    "a" + hung,
			`res.destroy()`:                     "! Error: The response was destroyed...",
			`res.destroy(new RangeError("no"))`: "! RangeError: no",
			`res.write("a"); await scheduler.wait(1); req.socket.destroy()`: "a! Error: The resp...",
		} {
			s.want(serving(listener), want)
			s.saw(aborted)
		}
		s.want(serving(`res.setHeader("Content-Length", 3).write("a")
			await scheduler.wait(1); res.end()`), "a! Error: The response has ended before...")
		s.saw(finished)
		s.want(serving(`res.end("a"); res.end(); res.write("b"); res.end("c")`), "a")
		s.saw(finished)
	})
}

func TestRequestsShareNodeResponses(t *testing.T) {
	withHTTP(t, func(s site) {
		listen := serving(`(shared.all ??= []).push(res); res.flushHeaders()
			setInterval(() => {}, 1000)`)
		first, second := s.open(listen), s.open(listen)
		s.want(serving(`for (const r of shared.all) r.write("one "); res.end("ok")`), "ok")
		s.want(serving(`for (const r of shared.all) r.end("two"); res.end("ok")`), "ok")
		if got := drain(first) + "," + drain(second); got != "one two,one two" {
			s.t.Error(got)
		}
	})
}

func TestObjectsListenOnTheSamePort(t *testing.T) {
	withHTTP(t, func(s site) {
		s.is(`const run = encodeURIComponent("this.server ??= http.createServer((_, res) => " +
				"res.end(this.ctx.id.name)).listen(80); return handleAsNodeRequest(80, request)")
			let names = ""
			for (const name of "abab") names += await (await env.Room.getByName(name)
				.fetch("http://r/", { headers: { run } })).text()
			return names`, `"abab"`)
	})
}

// Adapters collect an answer in this way, which worked with unenv's classes.
func TestNodeMessagesWithoutAServer(t *testing.T) {
	withHTTP(t, func(s site) {
		s.is(`const req = new http.IncomingMessage(), chunks = []
			req.headers = { a: "1" }
			req.push("body"); req.push(null)
			const res = new class extends http.ServerResponse {
				_write(chunk, _, done) { chunks.push(String(chunk)); done() }
			}(req)
			res.writeHead(201, { B: 2 }).setHeader("c", undefined)
			await new Promise(resolve => req.pipe(res).on("finish", resolve))
			return [req.rawHeaders, res.statusCode, res.getHeaders(), chunks]`,
			`[["a","1"],201,{"b":2},["body"]]`)
	})
}
