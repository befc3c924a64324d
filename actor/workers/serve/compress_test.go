//go:build slow

package serve

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/andybalholm/brotli"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// The query has the headers of the response.
const compressCode = `const text = "0123456789".repeat(200), bytes = s => new TextEncoder().encode(s)
const routes = {
  text: init => new Response(text, init),
  short: init => new Response("abc", init),
  large: init => new Response(text.repeat(100), init),
  part: init => new Response(text, { ...init, status: 206 }),
  manual: init => new Response(
    new Response(text).body.pipeThrough(new CompressionStream("gzip")),
    { ...init, encodeBody: "manual" }),
  endless: init => new Response(new ReadableStream({
    start(c) { c.enqueue(bytes("first\n")); setInterval(() => {}, 1000) } }), init),
  passed: (_, r, env) => env.ASSETS.fetch(new URL(r.headers.get("file"), r.url), r),
  changed: async (_, r, env) => {
    const file = await env.ASSETS.fetch(new URL("/app.js", r.url))
    return new Response((await file.text()).replace("0", "x"), file)
  },
}
export default { fetch(r, env) {
  const url = new URL(r.url)
  return routes[url.pathname.slice(1)]({ headers: [...url.searchParams] }, r, env)
} }`

var script = []byte(strings.Repeat("0123456789", 20_000))

func newCompressingPort(t *testing.T) (port, *handler) {
	t.Parallel()
	p := jstest.NewProgram(compressCode)
	p.Assets = &program.Assets{Binding: "ASSETS",
		Files: map[string]string{"/app.js": "a1", "/small.css": "b2", "/clip.mp4": "a1"}}
	w := jstest.NewWith(t, js.Config{}, p)
	w.Source.Files = map[string][]byte{"a1": script, "b2": script[:2000]}
	h := New(Config{Runtime: w.Runtime, Logger: slog.New(slog.DiscardHandler),
		Pick: func(*http.Request) *program.Program { return p }})
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	s.Client().Transport.(*http.Transport).DisableCompression = true
	return port{Server: s, t: t}, h.(*handler)
}

// describeCoding returns the coding of a response, its decoded length, and the named headers.
func describeCoding(t *testing.T, resp *http.Response, names ...string) string {
	t.Helper()
	defer resp.Body.Close()
	body, coding := io.Reader(resp.Body), resp.Header.Get("Content-Encoding")
	var err error
	switch coding {
	case "gzip":
		if body, err = gzip.NewReader(body); err != nil {
			t.Fatal(resp.Request.URL, err)
		}
	case "br":
		body = brotli.NewReader(body)
	}
	b, err := io.ReadAll(body)
	if err != nil || len(b) > 10 && !bytes.Contains(b, script[:10]) {
		t.Errorf("%s: %.20q, %v", resp.Request.URL, b, err)
	}
	got := fmt.Sprint(resp.StatusCode, " ", coding, " ", len(b))
	for _, name := range names {
		got += fmt.Sprint(" ", resp.Header[name])
	}
	return got
}

const browserAccepts = "gzip, deflate, br, zstd"

func TestWhichResponsesAreCompressed(t *testing.T) {
	p, _ := newCompressingPort(t)
	const plain, varied = "200  2000 [] []", " [Accept-Encoding] []"
	for _, c := range []struct{ path, accepts, want string }{
		{"/text", browserAccepts, "200 gzip 2000" + varied},
		{"/large", "gzip", "200 gzip 200000" + varied},
		{"/text", "identity", "200  2000" + varied},
		{"/text", "gzip;q=0", "200  2000" + varied},
		{`/text?etag="a"&vary=Origin`, "gzip", `200 gzip 2000 [Origin, Accept-Encoding] [W/"a"]`},
		{`/text?etag="a"&vary=*`, "", `200  2000 [*] ["a"]`},
		{"/short", "gzip", "200  3 [] []"},
		{"/part", "gzip", "206  2000 [] []"},
		{"/text?content-type=image/png", "gzip", plain},
		{"/text?content-type=text/event-stream", "gzip", plain},
		{"/text?cache-control=private,No-Transform", "gzip", plain},
		{"/text?content-encoding=identity", "gzip", "200 identity 2000 [] []"},
		{"/text?content-encoding=br", browserAccepts, "200 gzip 2000" + varied},
		{"/short?content-encoding=gzip", "gzip", "200 gzip 3" + varied},
		{"/short?content-encoding=gzip", "identity", "200  3" + varied},
		{"/manual?content-encoding=gzip", "gzip", "200 gzip 2000" + varied},
		{"/manual?content-encoding=gzip", "identity", "200  2000" + varied},
	} {
		resp := p.send("GET "+c.path, nil, "Accept-Encoding", c.accepts)
		if got := describeCoding(t, resp, "Vary", "Etag"); got != c.want {
			t.Errorf("%s for %q:\n got %s\nwant %s", c.path, c.accepts, got, c.want)
		}
	}
	p.want(p.send("HEAD /text", nil, "Accept-Encoding", "gzip"), "200 [2000] []", "Content-Length",
		"Content-Encoding")
}

// Another site could guess a secret from the lengths of the responses that it provokes.
func TestResponsesThatAnotherSiteProvokesAreNotCompressed(t *testing.T) {
	p, _ := newCompressingPort(t)
	const plain, compressed = "200  2000", "200 gzip 2000"
	for _, c := range []struct{ path, site, header, value, want string }{
		{"/text", "cross-site", "Cookie", "session=1", plain},
		{"/text", "cross-site", "Authorization", "basic YTpi", plain},
		{"/text?content-encoding=br", "cross-site", "Cookie", "session=1", plain},
		{"/text", "cross-site", "Authorization", "Bearer a", compressed},
		{"/text", "cross-site", "Accept", "*/*", compressed},
		{"/text", "same-site", "Cookie", "session=1", compressed},
		{"/text", "same-origin", "Cookie", "session=1", compressed},
		{"/text", "none", "Cookie", "session=1", compressed},
		{"/text?content-encoding=gzip", "cross-site", "Cookie", "session=1", compressed},
		{"/small.css", "cross-site", "Cookie", "session=1", compressed},
	} {
		resp := p.send("GET "+c.path, nil, "Accept-Encoding", "gzip", "Sec-Fetch-Site", c.site,
			c.header, c.value)
		if got := describeCoding(t, resp); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

// Beyond maxCompressors, a stream is compressed without one.
func TestCompressedPiecesArriveAtOnce(t *testing.T) {
	p, h := newCompressingPort(t)
	for i := range maxCompressors + 2 {
		resp := p.send("GET /endless?content-type=application/x-ndjson", nil,
			"Accept-Encoding", "gzip")
		defer resp.Body.Close()
		z, err := gzip.NewReader(resp.Body)
		if err != nil {
			t.Fatal(i, err)
		}
		if line, err := bufio.NewReader(z).ReadString('\n'); line != "first\n" ||
			resp.Header.Get("X-Accel-Buffering") != "no" {
			t.Fatalf("stream %d: %q, %v, %v", i, line, err, resp.Header)
		}
	}
	if n := h.compressing.Load(); n != maxCompressors {
		t.Errorf("%d compressors are in use", n)
	}
	if got := describeCoding(t, p.send("GET /large", nil, "Accept-Encoding", "gzip")); got !=
		"200 gzip 200000" {
		t.Errorf("got %s", got)
	}
}

// Only the cache of assets has Brotli, so that coding shows where a body comes from.
func TestAssetsAreCompressedOnce(t *testing.T) {
	p, _ := newCompressingPort(t)
	for _, c := range []struct{ path, file, accepts, want string }{
		{"/app.js", "", browserAccepts, `200 br 200000 [W/"a1"] []`},
		{"/app.js", "", "gzip", `200 gzip 200000 [W/"a1"] []`},
		{"/app.js", "", "identity", `200  200000 ["a1"] [bytes]`},
		{"/clip.mp4", "", browserAccepts, `200  200000 ["a1"] [bytes]`},
		{"/passed", "/app.js", browserAccepts, `200 br 200000 [W/"a1"] []`},
		{"/passed", "/small.css", browserAccepts, `200 br 2000 [W/"b2"] []`},
		{"/changed", "", browserAccepts, `200 gzip 200000 [W/"a1"] []`},
	} {
		resp := p.send("GET "+c.path, nil, "Accept-Encoding", c.accepts, "File", c.file)
		if got := describeCoding(t, resp, "Etag", "Accept-Ranges"); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
	p.want(p.send("GET /app.js", nil, "Accept-Encoding", "br", "If-None-Match", `W/"a1"`),
		"304 [Accept-Encoding]", "Vary")
}

func TestRangesOfAssets(t *testing.T) {
	p, _ := newCompressingPort(t)
	for _, path := range []string{"/clip.mp4", "/app.js", "/passed"} {
		get := func(ranges string, more ...string) *http.Response {
			return p.send("GET "+path, nil, append(more, "Range", ranges, "File", "/clip.mp4",
				"Accept-Encoding", "identity")...)
		}
		p.want(get("bytes=0-1"), "206 [bytes 0-1/200000] [2] 01", "Content-Range", "Content-Length")
		p.want(get("bytes=-3", "If-Range", `"a1"`), "206 789")
		p.want(get("bytes=100000-"), "206 100000 bytes")
		p.want(get("bytes=200000-"), "416 [bytes */200000]", "Content-Range")
		p.want(get("bytes=0-1", "If-Range", `"older"`), "200 200000 bytes")
		p.want(get("bytes=0-1", "If-Range", `W/"a1"`), "200 200000 bytes")
	}
	p.want(p.send("GET /app.js", nil, "Range", "bytes=0-4999", "Accept-Encoding", "br"),
		"206 [] 5000 bytes", "Content-Encoding")
}
