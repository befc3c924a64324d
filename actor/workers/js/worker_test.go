package js_test

import (
	"bufio"
	"context"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// siteCode runs the body of an async function that the request has in a header. In the Worker,
// inside(body, init) runs one in the fetch of an object.
const siteCode = `import { DurableObject } from "cloudflare:workers"
const AsyncFunction = (async () => {}).constructor, shared = {}
const run = (self, request, env, ctx) => new AsyncFunction("request", "env", "ctx", "shared", "inside", "bytes",
  decodeURIComponent(request.headers.get("run"))).call(self, request, env, ctx, shared,
    (body, init) => env.Room.getByName("a").fetch("http://room/",
      { ...init, headers: { run: encodeURIComponent(body), ...init?.headers } }),
    text => new TextEncoder().encode(text))
export class Room extends DurableObject {
  notes = []
  fetch(request) { return run(this, request, this.env, this.ctx) }
  note(n) { this.notes.push(n); return this.notes }
}
export class Bare {}
export default { fetch: (request, env, ctx) => run(null, request, env, ctx) }`

type site struct {
	t       *testing.T
	rt      *js.Runtime
	program *program.Program
	world   *jstest.World // nil in a cluster
}

func newSite(t *testing.T) site {
	w := jstest.NewWith(t, js.Config{Isolates: 1}, jstest.NewProgram(siteCode))
	return site{t, w.Runtime, w.Source.Program.Load(), w}
}

func withSite(t *testing.T, test func(site)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(newSite(t)) })
}

func runs(body string) *js.Request {
	return &js.Request{Method: "GET", URL: "http://site/", StreamLarge: true,
		Header: http.Header{"Run": {strings.NewReplacer("%", "%25", "\n", "%0A").Replace(body)}}}
}

func (s site) open(body string) *js.Stream {
	s.t.Helper()
	resp, err := s.rt.Fetch(s.t.Context(), s.program, runs(body))
	if err != nil || resp.Stream == nil {
		s.t.Fatalf("%s\n%+v, %v", body, resp, err)
	}
	return resp.Stream
}

// drain returns the rest of a stream, and then its error.
func drain(stream *js.Stream) (text string) {
	defer stream.Close()
	for {
		piece, err := stream.Next(context.Background())
		text += string(piece)
		if err == io.EOF {
			return text
		} else if err != nil {
			return text + "! " + err.Error()
		}
	}
}

// get returns the body of the response. An error follows an exclamation mark, without its stack.
func (s site) get(r *js.Request) (text string) {
	switch resp, err := s.rt.Fetch(s.t.Context(), s.program, r); {
	case err != nil:
		text = "! " + err.Error()
	case resp.Stream != nil:
		text = drain(resp.Stream)
	default:
		text = string(resp.Body)
	}
	text, _, _ = strings.Cut(text, "\n    at ")
	return text
}

// want runs a body in the Worker. What is wanted may end with three dots.
func (s site) want(body, want string) {
	s.t.Helper()
	got := s.get(runs(body))
	if start, cut := strings.CutSuffix(want, "..."); got != want && !(cut &&
		strings.HasPrefix(got, start)) {
		s.t.Errorf("%s\n got %.300s\nwant %s", body, got, want)
	}
}

// is compares the JSON of what a body returns, or its exception.
func (s site) is(body, want string) {
	s.t.Helper()
	s.want(`try { return Response.json(await (async () => { `+body+` })()) }
		catch (e) { return new Response(e.name + ": " + e.message) }`, want)
}

// logged checks how often a text is in the log, once nothing runs any more.
func (s site) logged(text string, times int) {
	s.t.Helper()
	synctest.Wait()
	if n := strings.Count(s.world.Log(), text); n != times {
		s.t.Errorf("%q is logged %d times, want %d", text, n, times)
	}
}

const hung = "! The Workers runtime canceled this request because it detected that your Worker's..."

func TestAWorkerThatGivesNoResponse(t *testing.T) {
	withSite(t, func(s site) {
		s.want(`throw new RangeError("no")`, "! RangeError: no")
		s.want(`throw "text"`, "! Error: text")
		s.want(`return { status: 200 }`, "! TypeError: Incorrect type for Promise: the Promise did...")
		s.want(`return Response.error()`, "! TypeError: Return value from serve handler must not...")
		s.want(`const r = new Response("a"); await r.text(); return r`, "! TypeError: Body has already...")
		s.want(`await new Promise(() => {})`, hung)
		s.want(`await scheduler.wait(60000); await inside("return new Response()"); await new Promise(() => {})`, hung)
		s.want(`return new Response(new ReadableStream({ start(c) { c.enqueue(bytes("a")) } }))`, "a"+hung)
		s.want(`return new Response(new ReadableStream({ start(c) { c.enqueue(1) } }))`,
			"! TypeError: This ReadableStream did not return bytes.")
		s.want(`const all = []; for (;;) all.push(new Uint8Array(16 << 20))`, "! the isolate is broken...")
		s.is(`return [ctx.props, ctx.passThroughOnException(), request.cf]`, `[{},null,{}]`)
	})
}

func TestARequestMayWaitForThePromiseOfAnother(t *testing.T) {
	withSite(t, func(s site) {
		const body = `await (shared.ready ??= scheduler.wait(1000)); return new Response(new Blob(["a"]).stream())`
		done := make(chan bool)
		go func() { s.want(body, "a"); close(done) }()
		s.want(body, "a")
		<-done
	})
}

func TestARequestEndsWithItsTimersAfterWaitUntil(t *testing.T) {
	withSite(t, func(s site) {
		s.want(`setTimeout(() => console.log("never"), 1); return new Response("a")`, "a")
		s.want(`ctx.waitUntil(scheduler.wait(20000).then(() =>
				ctx.waitUntil(scheduler.wait(9000).then(() => console.log("nested")))))
			ctx.waitUntil(Promise.reject(new Error("rejected")))
			setTimeout(() => console.log("never"), 29500)
			throw new Error("anyway")`, "! Error: anyway")
		s.want(`ctx.waitUntil(scheduler.wait(31000).then(() => console.log("never")))
			return new Response("a")`, "a")
		// The 30 s begin when the stream has ended.
		s.want(`ctx.waitUntil(scheduler.wait(65000).then(() => console.log("after the stream")))
			return new Response(new ReadableStream({ pull: c => scheduler.wait(40000).then(() => c.close()) }))`, "")
		time.Sleep(time.Minute)
		s.logged("never", 0)
		for _, text := range []string{"nested", "Error: rejected", "is dropped",
			"after the stream"} {
			s.logged(text, 1)
		}
	})
}

func TestADroppedPromiseOfWaitUntilIsAnError(t *testing.T) {
	withSite(t, func(s site) {
		for _, promise := range []string{"1", "scheduler.wait(29000)", "scheduler.wait(31000)",
			"new Promise(() => {})"} {
			s.want(`ctx.waitUntil(`+promise+`); return new Response("a")`, "a")
			time.Sleep(time.Minute)
		}
		const dropped = `ERROR msg="a promise of waitUntil is dropped: `
		s.logged(dropped+"it was not settled", 1)
		s.logged(dropped+"nothing is left", 1)
		s.logged("is dropped", 2)
	})
}

func TestAHandlerIsDroppedWhenItsClientLeaves(t *testing.T) {
	withSite(t, func(s site) {
		ctx, cancel := context.WithTimeout(s.t.Context(), time.Second)
		defer cancel()
		_, err := s.rt.Fetch(ctx, s.program, runs(`ctx.waitUntil(scheduler.wait(2000).then(() => console.log("kept")))
			await scheduler.wait(3000); console.log("never")`))
		if err != context.DeadlineExceeded {
			s.t.Error(err)
		}
		time.Sleep(time.Minute)
		s.logged("kept", 1)
		s.logged("never", 0)
	})
}

// endless is a stream that counts its chunks.
const endless = `return new Response(new ReadableStream({ n: 0,
	pull(c) { this.n++; c.enqueue(new Uint8Array(16 << 10)) },
	cancel() { console.log(this.n < 50 ? "cancelled in time" : "ran ahead") } }))`

func TestAStreamWaitsForItsReaderAndIsCancelled(t *testing.T) {
	withSite(t, func(s site) {
		for i, body := range []string{endless, "return inside(`" + endless + "`)"} {
			stream := s.open(body)
			for range 3 {
				if _, err := stream.Next(s.t.Context()); err != nil {
					s.t.Fatal(err)
				}
				time.Sleep(40 * time.Second)
			}
			stream.Close()
			s.logged("cancelled in time", i+1)
		}
	})
}

func TestALargeBodyStaysOutsideUntilItIsRead(t *testing.T) {
	withSite(t, func(s site) {
		post := func(body string) string {
			r := runs(body)
			r.Method, r.Body = "POST", make([]byte, 1<<20)
			return s.get(r)
		}
		post(`shared.request = new Request(request); return new Response()`)
		before := s.rt.Used()
		post(`shared.other = request; return new Response()`)
		if grown := s.rt.Used() - before; grown > 100<<10 {
			s.t.Errorf("the isolate has grown by %d bytes", grown)
		}
		s.is(`await shared.request.text()`, "Error: Cannot perform I/O on behalf of a different request...")
		if got := post(`return Response.json([(await request.clone().text()).length, await (await
			inside("return Response.json((await request.bytes()).length)", { method: "PUT", body: request.body })).json()])`); got != "[1048576,1048576]" {
			s.t.Error(got)
		}
	})
}

func TestRequestsLeaveNoMemory(t *testing.T) {
	withSite(t, func(s site) {
		run := func(n int) int {
			for i := range n {
				s.get(runs([]string{
					`setInterval(() => {}, 1000); await request.headers.get("x"); return inside("return new Response('a')")`,
					`ctx.waitUntil(scheduler.wait(1)); throw new Error("no")`,
					`await new Promise(() => {})`,
					"await inside(`" + strings.ReplaceAll(endless, "console.log", "") + "`); return new Response()",
					`return new Response(new Blob(["a"]).stream())`,
				}[i%5]))
				time.Sleep(time.Second)
			}
			time.Sleep(time.Minute / 2)
			return s.rt.Used()
		}
		// The engine takes memory in blocks of 4 KiB, and a few of them come and go. Their number
		// levels off after some thousand requests.
		warmUp, room := 25, slowtest.Pick(32, 128)<<10
		if js.OnV8 { // its heap also has the code that it compiles while it warms up
			warmUp, room = slowtest.Pick(25, 5000), 384<<10
		}
		if before, after := run(warmUp), run(slowtest.Pick(100, 10_000)); after > before+room {
			s.t.Errorf("the isolates have grown from %d to %d bytes", before, after)
		}
	})
}

func BenchmarkWorker(b *testing.B) {
	w := jstest.New(b, `export class Counter {
	  constructor(ctx) { this.kv = ctx.storage.kv }
	  fetch() { const n = (this.kv.get("n") ?? 0) + 1; this.kv.put("n", n); return new Response("" + n) }
	}
	export default { fetch(request, env) {
	  return request.method === "GET" ? new Response("hello") : env.Counter.getByName("a").fetch(request)
	} }`)
	for name, method := range map[string]string{"alone": "GET", "object": "POST"} {
		b.Run(name, func(b *testing.B) {
			r := &js.Request{Method: method, URL: "http://site/",
				Header: http.Header{"Host": {"site"}, "Accept": {"*/*"}, "User-Agent": {"test"}}}
			for b.Loop() {
				if _, err := w.Runtime.Fetch(b.Context(), w.Source.Program.Load(), r); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// A preview's Runtime closes while its node serves on, so no loop may keep running.
func TestCloseEndsALoop(t *testing.T) {
	t.Parallel()
	p := jstest.NewProgram(`export default { fetch() { console.log("looping"); for (;;) {} } }`)
	p.CPU = time.Hour
	logged, log := io.Pipe()
	rt := js.New(js.Config{Logger: slog.New(slog.NewTextHandler(log, nil))})
	go func() {
		_, err := rt.Fetch(t.Context(), p, runs(""))
		log.CloseWithError(err)
	}()
	lines := bufio.NewReader(logged)
	if line, err := lines.ReadString('\n'); !strings.Contains(line, "looping") {
		t.Fatalf("got %q, %v", line, err)
	}
	rt.Close()
	if rest, err := io.ReadAll(lines); len(rest) > 0 || err == nil {
		t.Errorf("want an error and no further line; got %v and %q", err, rest)
	}
}
