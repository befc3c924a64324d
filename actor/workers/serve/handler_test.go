//go:build slow

package serve

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
)

const code = `const bytes = text => new TextEncoder().encode(text)
const stream = (...parts) => new ReadableStream({
  async pull(c) {
    await scheduler.wait(1)
    const part = parts.shift()
    if (part instanceof Error) c.error(part)
    else if (part) c.enqueue(bytes(part))
    else c.close()
  } })
const gzip = { "content-encoding": "gzip" }
const routes = {
  echo: async r => Response.json([r.method, r.url, r.headers.get("cf-connecting-ip"), r.headers.get("host"),
    r.cf, r.body && (await r.text()).length]),
  headers: () => new Response("abc", { status: 299, headers: [["set-cookie", "a"], ["set-cookie", "b"],
    ["content-length", "10"], ["transfer-encoding", "chunked"], ["x", "é"]] }),
  mirror: r => new Response(r.body),
  async skim(r) { for await (const _ of r.body); return new Response() },
  page: () => new Response(bytes("<html>")),
  length: () => new Response(null, { headers: { "content-length": "10" } }),
  empty: () => new Response(null, { status: 204 }),
  gzip: () => new Response("abc", { headers: gzip }),
  zipped: () => new Response(stream("a", "bc"), { headers: gzip }),
  manual: () => new Response("abc", { headers: gzip, encodeBody: "manual" }),
  br: () => new Response("abc", { headers: { "content-encoding": "br" } }),
  stream: () => new Response(stream("a", "bc"), { headers: { "content-length": "10" } }),
  broken: () => new Response(stream("a", new Error("torn"))),
  quiet: () => new Response(new ReadableStream({
    start() { setInterval(() => {}, 1000) }, cancel() { console.log("cancelled") } })),
  throws() { console.log("before"); throw new RangeError("<b>secret</b>") },
  logs(r, env, ctx) {
    for (let i = 0; i < 102; i++) console.log(i)
    ctx.waitUntil(scheduler.wait(1).then(() => { throw new Error("late") }))
    return new Response(null, { status: 404 })
  },
  visitor: r => Response.json([new URL(r.url).protocol,
    ...["x-real-ip", "cf-ipcountry"].map(name => String(r.headers.get(name)))].join(" ")),
  asset: (r, env) => env.ASSETS.fetch(new URL(new URL(r.url).search.slice(1), r.url), r),
}
export default { fetch: (r, env, ctx) => routes[new URL(r.url).pathname.slice(1)](r, env, ctx) }`

type port struct {
	*httptest.Server
	t       *testing.T
	records chan *tail.Record
}

func newPort(t *testing.T, change func(*Config)) port {
	t.Parallel()
	p := jstest.NewProgram(code)
	p.Assets = &program.Assets{Binding: "ASSETS",
		Files: map[string]string{"/docs/index.html": "d0c5", "/large.bin": "1a49e",
			"/lost.txt": "1057"}}
	w := jstest.NewWith(t, js.Config{}, p)
	w.Source.Files = map[string][]byte{"d0c5": []byte("docs"), "1a49e": make([]byte, 1<<20)}
	records := make(chan *tail.Record, 100)
	c := Config{Runtime: w.Runtime, Logger: slog.New(slog.DiscardHandler),
		Record: func(r *tail.Record, _ bool) { records <- r },
		Pick: func(r *http.Request) *program.Program {
			if r.URL.Path == "/other" {
				return nil
			}
			return p
		}}
	if change != nil {
		change(&c)
	}
	h := New(c)
	s := httptest.NewServer(h)
	t.Cleanup(func() {
		s.Close()
		if n := h.(*handler).held.Load(); n != 0 {
			t.Errorf("%d bytes are still held", n)
		}
	})
	s.Client().Transport.(*http.Transport).DisableCompression = true
	s.Client().CheckRedirect = func(*http.Request,
		[]*http.Request) error {
		return http.ErrUseLastResponse
	}
	return port{s, t, records}
}

// send sends a request, given as its method and path, and its headers as names and values in turn.
func (p port) send(line string, body io.Reader, header ...string) *http.Response {
	p.t.Helper()
	method, path, _ := strings.Cut(line, " ")
	r, err := http.NewRequest(method, p.URL+path, body)
	if err != nil {
		p.t.Fatal(err)
	}
	r.Host = "site.test"
	for i := 0; i < len(header); i += 2 {
		r.Header.Add(header[i], header[i+1])
	}
	resp, err := p.Client().Do(r)
	if err != nil {
		p.t.Fatal(err)
	}
	return resp
}

// want compares the status, the named headers, and the body.
func (p port) want(resp *http.Response, want string, names ...string) {
	p.t.Helper()
	defer resp.Body.Close()
	got := fmt.Sprint(resp.StatusCode)
	for _, name := range names {
		got += fmt.Sprint(" ", resp.Header[name])
	}
	b, err := io.ReadAll(resp.Body)
	if z, err := gzip.NewReader(bytes.NewReader(b)); err == nil {
		got += " gzip of"
		b, _ = io.ReadAll(z)
	}
	if len(b) > 1000 {
		b = fmt.Append(nil, len(b), " bytes")
	}
	got += " " + string(b)
	if err != nil {
		got += ", " + err.Error()
	}
	if got = strings.TrimSpace(got); got != want {
		p.t.Errorf("%s %s\n got %s\nwant %s", resp.Request.Method, resp.Request.URL.Path, got, want)
	}
}

func TestWhatTheWorkerSeesOfARequest(t *testing.T) {
	p := newPort(t, nil)
	const direct = `"127.0.0.1","site.test",` +
		`{"httpProtocol":"HTTP/1.1","tlsVersion":"","tlsCipher":""}`
	p.want(p.send("GET /echo?a=%zz", nil, "CF-Connecting-IP", "192.0.2.1"),
		`200 ["GET","http://site.test/echo?a=%zz",`+direct+`,null]`)
	p.want(p.send("GET /echo", strings.NewReader("x"), "X-Forwarded-Proto", "https"),
		`200 ["GET","http://site.test/echo",`+direct+`,null]`)
	p.want(p.send("GET /other", nil), "404 404 page not found")
	for _, size := range []int{0, 1, smallBody - 1, smallBody, 1 << 20} {
		want := fmt.Sprintf(`200 ["PUT","http://site.test/echo",%s,%d]`, direct, size)
		p.want(p.send("PUT /echo", bytes.NewReader(make([]byte, size))), want)
		p.want(p.send("PUT /echo", io.MultiReader(bytes.NewReader(make([]byte, size)))), want) // chunked
	}
}

func TestSmallBodiesStreamWhenManyAreHeld(t *testing.T) {
	h := &handler{}
	h.held.Store(maxHeld)
	for size, streams := range map[int]bool{firstRead: false, firstRead + 1: true} {
		r := httptest.NewRequest("PUT", "/", bytes.NewReader(make([]byte, size)))
		if u, ok := h.openBody(httptest.NewRecorder(), r, new(js.Request)); !ok || streams != (u != nil) {
			t.Errorf("%d bytes: %v, %v", size, u, ok)
		}
	}
}

func TestAnUploadHasALimit(t *testing.T) {
	p, data := newPort(t, nil), make([]byte, maxBody+1)
	for size, want := range map[int]string{maxBody: "200",
		maxBody + 1: "413 Request Entity Too Large: a request's body has 100 MiB at most"} {
		p.want(p.send("PUT /skim", bytes.NewReader(data[:size])), want)
		p.want(p.send("PUT /skim", io.MultiReader(bytes.NewReader(data[:size]))), want) // chunked
	}
}

func TestAClientMaySendAllBeforeItReads(t *testing.T) {
	p, data := newPort(t, nil), make([]byte, 8<<20)
	for path, want := range map[string]string{"/mirror": "200 [8388608] 8388608 bytes",
		"/page": "200 [6] <html>", "/stream": "200 [] abc", "/throws": "500 [21] Internal Server Error"} {
		c, err := net.Dial("tcp", p.Listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		r := httptest.NewRequest("PUT", path, bytes.NewReader(data))
		if err := r.Write(c); err != nil {
			t.Fatal(path, err)
		}
		resp, err := http.ReadResponse(bufio.NewReader(c), r)
		if err != nil {
			t.Fatal(path, err)
		}
		p.want(resp, want, "Content-Length")
	}
}

func TestWhatTheClientSeesOfAResponse(t *testing.T) {
	p := newPort(t, nil)
	p.want(p.send("GET /headers", nil), "299 [a b] [é] abc", "Set-Cookie", "X")
	for line, want := range map[string]string{
		"GET /headers": "299 [3] [] abc",
		"GET /length":  "200 [0] []",
		"HEAD /length": "200 [10] []",
		"HEAD /page":   "200 [6] []",
		"HEAD /quiet":  "200 [] []",
		"GET /empty":   "204 [] []",
		"GET /manual":  "200 [3] [gzip] abc",
		"GET /br":      "200 [3] [] abc",
		"GET /stream":  "200 [] [] abc",
		"GET /zipped":  "200 [] [gzip] gzip of abc",
		"GET /broken":  "200 [] [] a, unexpected EOF",
	} {
		p.want(p.send(line, nil), want, "Content-Length", "Content-Encoding")
	}
	p.want(p.send("GET /gzip", nil), "200 [gzip] gzip of abc", "Content-Encoding")
	p.want(p.send("GET /page", nil), "200 [] <html>", "Content-Type")
}

func TestAClientThatLeavesCancelsTheStream(t *testing.T) {
	p := newPort(t, nil)
	p.send("GET /quiet", nil).Body.Close()
	<-p.records
	if r := <-p.records; r.Logs[0].Msg != "cancelled" {
		t.Errorf("%+v", r)
	}
}

func TestAnErrorGoesToTailAndNotToTheClient(t *testing.T) {
	p := newPort(t, func(c *Config) { c.Watched = func() bool { return false } })
	p.want(p.send("GET /page", nil), "200 <html>")
	p.want(p.send("GET /throws?token=1", nil), "500 Internal Server Error")
	r := <-p.records
	if got := fmt.Sprint(r.Class, "/", r.Key, " ", r.Method, " ", r.Outcome, " ", *r.Error); got !=
		"test/throws GET error RangeError: <b>secret</b>" || !strings.Contains(r.Logs[0].Msg,
		"at throws") {
		t.Errorf("%s, %+v", got, r.Logs)
	}
}

func TestShowErrorsSendsTheStackAsText(t *testing.T) {
	p := newPort(t, func(c *Config) { c.ShowErrors = true })
	resp := p.send("GET /throws", nil)
	defer resp.Body.Close()
	b, _ := io.ReadAll(resp.Body)
	if !strings.Contains(string(b), "RangeError: <b>secret</b>\n    at throws (worker.js:") ||
		resp.Header.Get("Content-Type") != "text/plain; charset=utf-8" {
		t.Errorf("%v\n%s", resp.Header, b)
	}
}

func TestRecordsHaveTheLinesOfTheConsole(t *testing.T) {
	p := newPort(t, nil)
	p.want(p.send("GET /logs", nil), "404")
	var all string
	for range 2 { // the late line may still join the first record, and be left out there
		r := <-p.records
		all += fmt.Sprint("status:", r.Status, r.Logs)
		if strings.Contains(all, "lines:3") {
			return
		}
	}
	for _, want := range []string{"info 99 ", "lines:2", "status:404", "Uncaught Error: late"} {
		if !strings.Contains(all, want) {
			t.Errorf("no %q in %s", want, all)
		}
	}
}

func TestAssets(t *testing.T) {
	p := newPort(t, nil)
	const page = `["d0c5"] [text/html; charset=utf-8] [public, max-age=0, must-revalidate]`
	p.want(p.send("GET /docs/", nil), "200 "+page+" docs", "Etag", "Content-Type", "Cache-Control")
	p.want(p.send("GET /docs/", nil, "If-None-Match", `"x", W/"d0c5"`), `304 ["d0c5"]`, "Etag")
	p.want(p.send("HEAD /docs/", nil), "200 [4]", "Content-Length")
	p.want(p.send("GET /docs?a", nil), "307 [/docs/?a]", "Location")
	p.want(p.send("POST /docs/", nil), "405")
	p.want(p.send("GET /lost.txt", nil), "500 Internal Server Error")
	p.want(p.send("GET /asset?/docs/", nil), "200 "+page+" docs", "Etag", "Content-Type",
		"Cache-Control")
	p.want(p.send("GET /asset?/docs/", nil, "If-None-Match", `"d0c5"`), "304")
	p.want(p.send("GET /asset?/docs", nil), "307 [/docs/]", "Location")
	p.want(p.send("GET /asset?/large.bin", nil), "200 [1048576] 1048576 bytes", "Content-Length")
	p.want(p.send("GET /asset?/nothing", nil), "404")
}

type busy struct{}

func (*busy) Work(context.Context) error {
	return &actor.Error{Code: actor.CodeOverloaded, Overloaded: true, RetryAfter: 3 * time.Second}
}

func TestUncaughtRefusalSaysWhenToComeAgain(t *testing.T) {
	world := jstest.New(t, `export default { fetch: (r, env) => env.Busy.getByName("a").Work() }`,
		actor.Define("Busy",
			func(context.Context, *actor.State) (*busy, error) { return new(busy), nil }))
	h := New(Config{Runtime: world.Runtime, Logger: slog.New(slog.DiscardHandler), ShowErrors: true,
		Pick: func(*http.Request) *program.Program { return world.Source.Program.Load() }})
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/", nil))
	if w.Code != http.StatusInternalServerError || w.Header().Get("Retry-After") != "3" {
		t.Errorf("%d %v %s", w.Code, w.Header(), w.Body)
	}
}
