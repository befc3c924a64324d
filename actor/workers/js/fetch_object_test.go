package js_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestFetchToAnObject(t *testing.T) {
	withSite(t, func(s site) {
		const echo = `"return Response.json([request.method, request.headers.get('content-length'), request.cf, await request.text()])"`
		s.is(`const r = await inside(`+echo+`, { method: "PUT", body: "é", cf: { a: 1 }, headers: { "content-length": 9 } })
			return [r.status, r.statusText, r.url, [...r.headers], await r.json()]`,
			`[200,"OK","http://room/",[["content-type","application/json"]],["PUT","2",{"a":1},"é"]]`)
		s.want(`return inside(`+echo+`, { method: "POST", body: new Blob(["a", "b"]).stream() })`, `["POST","2",null,"ab"]`)
		s.want(`return inside(`+echo+`, { method: "POST", body: new Uint8Array(0) })`, `["POST","0",null,""]`)
		s.is(`return [(await inside("return new Response('a')", { method: "HEAD" })).body,
			(await inside("return new Response(null, { status: 204 })")).body,
			await (await inside("return new Response()")).text()]`, `[null,null,""]`)
		s.is(`const r = await inside("return request.url.endsWith('/') ? Response.redirect('http://room/b') : new Response('b')")
			return [r.url, r.redirected, await r.text()]`, `["http://room/b",true,"b"]`)
		s.is(`return (await inside("return new Response(Uint8Array.from(atob('H4sIAAAAAAAAA0tMSgYAwkEkNQMAAAA='), "+
			"c => c.charCodeAt(0)), { encodeBody: 'manual', headers: { 'content-encoding': 'gzip' } })")).text()`, `"abc"`)
		s.is(`return inside("throw Object.assign(new RangeError('no'), { code: 7 })").catch(e => [e.name, e.remote, e.code])`,
			`["RangeError",true,7]`)
		s.is(`await inside("return 1")`, "TypeError: Incorrect type for Promise...")
		s.is(`await env.Bare.getByName("a").fetch("http://a/")`, "Error: Handler does not export a fetch() function.")
		s.is(`await env.Room.getByName("a").fetch("/a")`, "TypeError: Invalid URL: /a")
		s.is(`await inside("await scheduler.wait(100)", { signal: AbortSignal.timeout(10) })`, "TimeoutError...")
		s.is(`await inside("await request.text()", { method: "PUT", body: new ReadableStream(), signal: AbortSignal.timeout(10) })`, "TimeoutError...")
	})
}

func TestLargeBodiesOfAnObject(t *testing.T) {
	slowtest.Only(t)
	withSite(t, func(s site) {
		s.is(`let n = 0; for await (const c of (await inside("return new Response(new Uint8Array(31 << 20))")).body) n += c.length
			return n >> 20`, "31")
		for _, body := range []string{"new Uint8Array(31 << 20)", "new Blob([new Uint8Array(31 << 20)]).stream()"} {
			s.want(`return inside("return new Response((await request.bytes()).length >> 20)",
				{ method: "PUT", body: `+body+` })`, "31")
		}
	})
}

func TestLargeBodyWaitsForRoomBeforeItsResponseBegins(t *testing.T) {
	slowtest.Only(t)
	withClasses(t, js.Config{Memory: 64 << 20, Budget: 128 << 20}, nil, func(s site) {
		const large = `return inside("return new Response(new Uint8Array(20 << 20))")`
		var unread []*js.Stream
		for range 4 {
			unread = append(unread, s.open(large))
		}
		s.is(large+`.then(() => "it has begun", e => e.overloaded)`, "true")

		time.AfterFunc(time.Second, func() {
			for _, stream := range unread {
				if text := drain(stream); len(text) != 20<<20 {
					s.t.Errorf("got %d bytes: %.100q", len(text), strings.Trim(text, "\x00"))
				}
			}
		})
		s.is(large+`.then(r => r.bytes()).then(b => b.length >> 20)`, "20")
		time.Sleep(time.Minute)
	})
}

func TestCallsAndFetchesKeepTheirOrder(t *testing.T) {
	withSite(t, func(s site) {
		s.is(`const room = env.Room.getByName("a")
			for (let i = 0; i < 100; i++) i % 2 ? room.note(i) : inside("return Response.json(this.note(" + i + "))",
				{ method: "POST", body: i % 10 ? new Response("a").body : new Blob(["a"]).stream() })
			return (await room.note(100)).every((n, i) => n === i)`, "true")
	})
}

// feed is a stream into which later events write.
const feed = `return inside("return new Response(new ReadableStream({ start: c => this.feed = c, " +
	"cancel() { console.log('cancelled') } }))")`

func feeds(body string) string { return "return inside(`" + body + "; return new Response()`)" }

func TestAStreamOfAnObject(t *testing.T) {
	withSite(t, func(s site) {
		stream := s.open(feed)
		got := make(chan string)
		go func() { got <- drain(stream) }()
		s.want(feeds(`this.feed.enqueue(bytes("a"))`), "")
		time.Sleep(time.Hour) // the pulls keep the object
		s.want(feeds(`this.feed.enqueue("b"); setTimeout(() => this.feed.error(new RangeError("torn")), 1)`), "")
		if text := <-got; !strings.HasPrefix(text, "ab! RangeError: torn") {
			s.t.Error(text)
		}
		s.logged("cancelled", 0)
		// Objects read each other's streams too.
		s.want("return inside(`return inside('let n = 0; return new Response(new ReadableStream({ "+
			"async pull(c) { await scheduler.wait(30000); n < 3 ? c.enqueue(bytes(n++)) : c.close() } }))')`)", "012")
	})
}

// Otherwise the stream would delay deployments and the stop of its node.
func TestAStreamIsCancelledIfItsCallerHasEndedBeforeTheResponse(t *testing.T) {
	withSite(t, func(s site) {
		s.is("inside(`await scheduler.wait(100); return new Response(new ReadableStream({ "+
			"cancel: () => console.log('unwanted') }))`); return 1", "1")
		s.world.Advance(time.Second)
		s.logged("unwanted", 1)
	})
}

func TestAPieceOfAStreamPassesTheOutputGate(t *testing.T) {
	withSite(t, func(s site) {
		stream := s.open(feed)
		defer stream.Close()
		next := func() string {
			ctx, cancel := context.WithTimeout(s.t.Context(), time.Second)
			defer cancel()
			piece, _ := stream.Next(ctx)
			return string(piece)
		}
		s.want(feeds(`setTimeout(() => { this.feed.enqueue("a"); ctx.storage.put("k", 1) }, 100)`), "")
		s.world.Hold()
		if piece := next(); piece != "" {
			s.t.Errorf("%q has left before the write of its step was durable", piece)
		}
		s.world.Release()
		if piece := next(); piece != "a" {
			s.t.Errorf("got %q", piece)
		}
	})
}

func TestAStreamThatNobodyPullsIsCancelled(t *testing.T) {
	withSite(t, func(s site) {
		unread := strings.Replace(feed, "return", "const r = await", 1)
		s.want(unread+`; return new Response()`, "") // at the end of the request
		s.logged("cancelled", 1)
		s.want(unread+`; await r.body.cancel(); await scheduler.wait(1); return new Response()`, "")
		s.logged("cancelled", 2)
		s.want(feeds(`this.unread = await inside("return new Response(new ReadableStream({" +
			"pull: c => c.enqueue(new Uint8Array(9999))," +
			"cancel: () => console.log('cancelled') }))")`), "")
		s.logged("cancelled", 2)
		time.Sleep(55 * time.Second)
		s.logged("cancelled", 3)
	})
}

func TestAStreamEndsWithAnErrorWhenItsInstanceDoes(t *testing.T) {
	withSite(t, func(s site) {
		for name, end := range map[string]func(){
			"abort": func() { s.get(runs(feeds("ctx.abort()"))) },
			"move":  s.world.Move,
			"new code": func() {
				s.world.Source.Program.Store(jstest.NewProgram(siteCode))
				began := time.Now()
				s.want(feeds(""), "")
				if time.Since(began) != 5*time.Second {
					s.t.Errorf("the new code has waited %v for the stream", time.Since(began))
				}
			},
		} {
			stream := s.open(feed)
			synctest.Wait()
			end()
			if !strings.HasPrefix(drain(stream), "! Error: ") {
				s.t.Errorf("%s: no error", name)
			}
		}
	})
}

func TestAnObjectReadsAssets(t *testing.T) {
	withSite(t, func(s site) {
		s.program.Assets = &program.Assets{Binding: "FILES", RunWorkerFirst: []string{"/*"},
			Files: map[string]string{"/a.html": "0a"}}
		s.world.Source.Files = map[string][]byte{"0a": []byte("page")}
		s.want(`return inside("return env.FILES.fetch('http://any/a.html')")`, "page")
	})
}
