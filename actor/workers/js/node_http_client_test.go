package js_test

import (
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// startClientSite returns a site, and the start of a body that has http, and the url of a server.
func startClientSite(t *testing.T, handler http.HandlerFunc) (site, string) {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return newSiteWith(t, js.Config{}, func(*program.Program) {}), fmt.Sprintf(`const url = %q
		const get = (name) => process.getBuiltinModule(name), http = get("http"), seen = []
		const { once } = get("events"), { text } = get("stream/consumers")
		const watch = (emitter, prefix, names) => names.split(" ").forEach((name) =>
			emitter.on(name, (error) => seen.push(prefix + name + (error?.code ?? ""))))
		const closed = (emitter) => new Promise((resolve) => emitter.on("close", resolve))
		`, server.URL)
}

func TestHTTPClientEmitsTheEventsOfNode(t *testing.T) {
	s, start := startClientSite(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		fmt.Fprintf(w, "%s %d %s", body, r.ContentLength, r.Header.Get("Authorization"))
	})
	s.is(start+`const request = http.request(url, { method: "POST", auth: "a:b" })
		watch(request, "", "socket finish response error close")
		request.once("socket", () => request.end("hi"))
		const done = closed(request), [response] = await once(request, "response")
		const body = await text(response)
		await done
		return [body, response.complete, seen]`,
		`["hi 2 Basic YTpi",true,["socket","finish","response","close"]]`)
}

func TestHTTPClientLeavesTheBodyEncoded(t *testing.T) {
	s, start := startClientSite(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Encoding", "gzip")
		z := gzip.NewWriter(w)
		fmt.Fprint(z, "hello")
		z.Close()
	})
	s.is(start+`const [response] = await once(http.get(url), "response")
		return text(response.pipe(get("zlib").createGunzip()))`, `"hello"`)
}

func TestHTTPClientReportsABodyThatIsCutOff(t *testing.T) {
	s, start := startClientSite(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "10")
		fmt.Fprint(w, "half")
	})
	s.is(start+`const [response] = await once(http.get(url), "response")
		watch(response.resume(), "", "aborted end error")
		await closed(response)
		return [response.complete, seen]`, `[false,["aborted","errorECONNRESET"]]`)
}

func TestDestroyedHTTPRequestEndsItsFetch(t *testing.T) {
	left := make(chan struct{})
	s, start := startClientSite(t, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, "start")
		w.(http.Flusher).Flush()
		<-r.Context().Done()
		close(left)
	})
	s.is(start+`const request = http.get(url), [response] = await once(request, "response")
		watch(response, "", "aborted error")
		request.destroy()
		await closed(response)
		return seen`, `["aborted","errorECONNRESET"]`)
	<-left
}

func TestPathOfAnHTTPRequestCannotChangeItsHost(t *testing.T) {
	s, start := startClientSite(t, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.RequestURI)
	})
	s.is(start+`return Promise.all(["@a.invalid/", "//a.invalid/"].map(async (path) =>
		text((await once(http.get(url, { path }), "response"))[0])))`,
		`["/@a.invalid/","//a.invalid/"]`)
}
