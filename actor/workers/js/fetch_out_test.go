package js_test

import (
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/andybalholm/brotli"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// origin is the server of all hosts. Its connections are pipes, so time can be virtual.
type origin struct {
	conns chan net.Conn

	mu   sync.Mutex
	seen []string // the URLs
	busy int      // requests in progress
}

func (s site) origin() *origin {
	o := &origin{conns: make(chan net.Conn)}
	server := &http.Server{Handler: o}
	go server.Serve(o)
	s.t.Cleanup(func() { server.Close() })
	s.rt.DialWith(func(_ context.Context, _, address string) (net.Conn, error) {
		if address == "down.test:80" {
			return nil, errors.New("connection refused")
		}
		ours, theirs := net.Pipe()
		o.conns <- theirs
		return ours, nil
	})
	return o
}

func (o *origin) Accept() (net.Conn, error) {
	if c, ok := <-o.conns; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (o *origin) Close() error   { close(o.conns); return nil }
func (o *origin) Addr() net.Addr { return &net.TCPAddr{} }

func (o *origin) state() (seen []string, busy int) {
	synctest.Wait()
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.seen), o.busy
}

func (o *origin) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	count := func(n int, urls ...string) {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.busy, o.seen = o.busy+n, append(o.seen, urls...)
	}
	count(1, r.RequestURI)
	defer count(-1)
	if r.URL.Path == "/sized" && r.ContentLength < 0 {
		w.Header().Set("Connection", "close") // so the response does not wait for the body
		w.WriteHeader(http.StatusLengthRequired)
		return
	}
	body, _ := io.ReadAll(r.Body)
	switch name := r.URL.Path[1:]; name {
	case "301", "303", "307":
		status, _ := strconv.Atoi(name)
		w.Header().Set("Location", r.URL.RawQuery)
		w.WriteHeader(status)
	case "socket":
		serveSocket(w, r, func(text string) { count(0, text) })
	case "gzip":
		w.Header().Set("Content-Encoding", "gzip")
		z := gzip.NewWriter(w)
		defer z.Close()
		io.WriteString(z, "abc")
	case "br":
		w.Header().Set("Content-Encoding", "br")
		z := brotli.NewWriter(w)
		defer z.Close()
		io.WriteString(z, "abc")
	case "cut", "quiet":
		io.WriteString(w, "a")
		w.(http.Flusher).Flush()
		if name == "cut" {
			panic(http.ErrAbortHandler)
		}
		fallthrough
	case "silent":
		<-r.Context().Done()
	default:
		r.Header.Del(workerMark)
		fmt.Fprint(w, r.Method, " ", r.Host, r.RequestURI, " ", r.Header, " ", string(body))
	}
}

func TestFetchOfTheNetwork(t *testing.T) {
	withSite(t, func(s site) {
		s.origin()
		s.want(`return fetch("http://u:p@a.test/a|%2Fb?c#d")`, "GET a.test/a|%2Fb?c map[] ")
		s.want(`return fetch("http://a.test//%2F?")`, "GET a.test//%2F? map[] ")
		s.want(`return fetch("http://a.test", { method: "PUT", body: new Blob(["é"]).stream(), cache: "no-store",
			headers: { host: "b", "content-length": 9, "accept-encoding": "br;q=1, gzip" } })`,
			"PUT a.test/ map[Accept-Encoding:[gzip] Cache-Control:[no-cache] Content-Length:[2] "+
				"Pragma:[no-cache]] é")
		s.is(`const r = await fetch("http://a.test/gzip"), raw = await fetch(r.url, { encodeResponseBody: "manual" })
			return [r.statusText, r.headers.get("content-encoding"), await r.text(), (await raw.bytes())[0]]`,
			`["OK","gzip","abc",31]`)
		s.is(`return fetch("http://down.test").catch(e => [e.message, e.retryable, e.cause])`,
			`["Network connection lost.",true,"connection refused"]`)
		s.is(`await (await fetch("http://a.test/cut")).text()`, "Error: Network connection lost.")
		s.is(`return (await inside("return ctx.storage.transaction(() => fetch('http://a.test/gzip'))")).text()`,
			`"abc"`)
	})
}

func TestFetchOverLoopback(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(new(origin))
	defer server.Close()
	newSite(t).want("return inside(`return fetch('"+server.URL+"/307?/gzip')`)", "abc")
}

func TestFetchFollowsRedirects(t *testing.T) {
	withSite(t, func(s site) {
		s.origin()
		const init = `{ method: "POST", body: bytes("x"), headers: { authorization: "a" } }`
		s.want(`return fetch("http://a.test/301?/b", `+init+`)`, "GET a.test/b map[Authorization:[a]] ")
		s.want(`return fetch("http://a.test/307?//b.test/", `+init+`)`, "POST b.test/ map[Content-Length:[1]] x")
		s.want(`return fetch("http://a.test/303?/b", { method: "PUT", body: new Blob(["x"]).stream() })`, "GET a.test/b map[] ")
		s.is(`await fetch("http://a.test/307?/b", { method: "PUT", body: new Blob(["x"]).stream() })`,
			"TypeError: A request with a one-time-use body...")
		s.is(`return (await fetch("http://a.test/301?/b", { redirect: "manual" })).status`, "301")
		s.is(`await fetch("http://a.test/301?ftp://b.test/")`, "TypeError: Fetch API cannot load: ftp://b.test/")
		s.is(`await fetch("http://a.test" + "/301?".repeat(21) + "/b")`, "TypeError: Too many redirects...")
		s.want(`return fetch("http://a.test" + "/301?".repeat(20) + "/b")`, "GET a.test/b map[] ")
	})
}

func TestFetchLeavesNoConnectionOpen(t *testing.T) {
	withSite(t, func(s site) {
		o := s.origin()
		for _, c := range []struct {
			body, want string
			after      time.Duration
		}{
			{`await fetch("http://a.test/quiet")`, "undefined", 0},
			{`fetch("http://a.test/silent"); await scheduler.wait(1)`, "undefined", 0},
			{"await inside(`await fetch('http://a.test/silent', { signal: AbortSignal.timeout(1) })`)", "TimeoutError...", 0},
			{"await inside(`await (await fetch('http://a.test/quiet', { signal: AbortSignal.timeout(1) })).text()`)", "TimeoutError...", 0},
			{feeds(`await (await fetch("http://a.test/quiet")).body.cancel()`), "{}", 0},
			{feeds(`await fetch("http://a.test/quiet"); ctx.abort("end")`), "Error: ...", 0},
			{feeds(`this.kept = await fetch("http://a.test/quiet"); setInterval(() => {}, 1000)`), "{}", 6 * time.Minute},
		} {
			s.is(c.body, c.want)
			time.Sleep(c.after)
			if _, busy := o.state(); busy != 0 {
				s.t.Fatalf("%s: the request is still open", c.body)
			}
		}
		s.is(feeds(`await this.kept.text()`), "Error: cannot read the body: ...")
	})
}

func TestFetchWaitsForEarlierWrites(t *testing.T) {
	withSite(t, func(s site) {
		o := s.origin()
		s.want(feeds(`setTimeout(() => { ctx.storage.put("k", 1); fetch("http://a.test/told") }, 100)`), "")
		s.world.Hold()
		time.Sleep(time.Second)
		if seen, _ := o.state(); seen != nil {
			s.t.Errorf("%v has left before the write was durable", seen)
		}
		s.world.Release()
		if seen, _ := o.state(); strings.Join(seen, " ") != "/told" {
			s.t.Errorf("%v has arrived", seen)
		}
	})
}

// encodeResponse returns code that makes r, a response of so many letters that its handler has
// compressed into zipped.
func encodeResponse(coding string, letters int, body string) string {
	pack := map[string]string{"gzip": "gzipSync", "br": "brotliCompressSync"}[coding]
	return fmt.Sprintf(`const zlib = process.getBuiltinModule("zlib")
		const zipped = zlib.%s("a".repeat(%d), { params: { 1: 1 } })
		const r = new Response(%s, { encodeBody: "manual",
			headers: { "content-encoding": %q, "cache-control": "max-age=9" } });`,
		pack, letters, body, coding)
}

func TestEncodedResponsesAreReadDecoded(t *testing.T) {
	const slowly = `new ReadableStream({ async start(c) {
		c.enqueue(zipped.subarray(0, 3)); await scheduler.wait(1)
		c.enqueue(zipped.subarray(3)); c.close() } })`
	withSite(t, func(s site) {
		s.origin()
		for _, coding := range []string{"gzip", "br"} {
			ask := func(letters int, body, init string) string {
				code := encodeResponse(coding, letters, body) + "return r"
				return fmt.Sprintf(`const r = await inside(%q, %s);`, code, init)
			}
			s.is(`return (await fetch("http://a.test/`+coding+`")).text()`, `"abc"`)
			s.is(ask(3, "zipped", "{}")+`return r.text()`, `"aaa"`)
			s.is(ask(3, slowly, "{}")+`return r.text()`, `"aaa"`)
			s.is(ask(3e6, "zipped", "{}")+`return (await r.text()).length`, "3000000")
			s.is(ask(3, slowly, `{ encodeResponseBody: "manual" }`)+
				`return await r.text() === "aaa"`, "false")
			s.is(encodeResponse(coding, 3, "zipped")+`await caches.default.put("http://c/", r)
				return (await caches.default.match("http://c/")).text()`, `"aaa"`)

			resp, err := s.rt.Fetch(s.t.Context(), s.program, runs(ask(3, slowly, "{}")+"return r"))
			if err != nil || !resp.Encoded || drain(resp.Stream) == "aaa" {
				t.Errorf("%s is not passed on as it is: %+v, %v", coding, resp, err)
			}
		}
	})
}

func TestBrotliIsNotDecodedBeforeItsDate(t *testing.T) {
	s := newSiteWith(t, js.Config{}, func(p *program.Program) { p.Compat.Date = "2024-04-28" })
	s.is(`return (await inside("return new Response('raw', " +
		"{ encodeBody: 'manual', headers: { 'content-encoding': 'br' } })")).text()`, `"raw"`)
}
