//go:build slow

package workerstest

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/shell/local"
)

// saveLinks saves a Worker that fetches the URL in its query. Without a query, it returns the
// address of its visitor.
func saveLinks(t *testing.T) (dir string) {
	dir = t.TempDir()
	save(t, dir, files{"wrangler.json": `{"name": "links", "main": "index.js"}`,
		"index.js": `export default { async fetch(request) {
  const link = new URL(request.url).search.slice(1)
  if (!link) return new Response(request.headers.get("cf-connecting-ip"))
  return new Response(await fetch(link).then(async (r) => r.status + " " + await r.text(), String))
} }`})
	return dir
}

func (p *process) fetches(link, want string) {
	p.t.Helper()
	if got := p.get("/?" + link); !strings.Contains(got, want) {
		p.t.Errorf("the Worker fetched %s: got %.200q, want %q", link, got, want)
	}
}

// fetchesInPreview is like fetches, in the editor's preview of a dev.
func (p *process) fetchesInPreview(link, want string) {
	p.t.Helper()
	p.fetchesInPreviewAt(p.find(`Console: (\S+)/ui/\n`), link, want)
}

func (p *process) fetchesInPreviewAt(console, link, want string) {
	p.t.Helper()
	api := console + "/v1/admin/"
	post := func(operation, request string) []byte {
		r, err := http.Post(api+operation, "application/json", strings.NewReader(request))
		check(p.t, err)
		defer r.Body.Close()
		body, err := io.ReadAll(r.Body)
		check(p.t, err)
		return body
	}
	var list struct {
		Workers []struct{ Versions []struct{ ID string } }
	}
	check(p.t, json.Unmarshal(post("worker-list", "{}"), &list))
	post("worker-preview",
		`{"do": "start", "worker": "links", "version": "`+list.Workers[0].Versions[0].ID+`"}`)
	got := post("worker-preview", `{"do": "fetch", "path": "/?`+link+`"}`)
	if !strings.Contains(string(got), want) {
		p.t.Errorf("the preview fetched %s: got %.300s, want %q", link, got, want)
	}
}

func TestWorkerIsAVisitorAtEveryPort(t *testing.T) {
	t.Parallel()
	d := startDev(t, saveLinks(t))
	admin := d.find(`Console: (\S+)/ui/\n`)
	to, err := url.Parse(admin)
	check(t, err)
	proxy := httptest.NewServer(&httputil.ReverseProxy{ // it adds no header
		Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(to) }})
	defer proxy.Close()
	const refused = "Workers may not use this port"
	for _, path := range []string{"/v1/admin/status", "/ui/", "/metrics"} {
		d.fetches(admin+path, refused)
		d.fetches(proxy.URL+path, refused)
	}
	d.fetchesInPreview(admin+"/v1/admin/status", refused)
	d.fetches(admin+"/healthz", "200 ok")
	d.fetches(d.url+"/v1/objects/Counter/a/Get", "403 ")
	d.fetches(d.url, "200 192.0.0.8")
	d.fetches("http://"+d.server, "Network connection lost")
	d.stop()
}

func TestEveryCommandAppliesFetchAllow(t *testing.T) {
	t.Parallel()
	neighbor := httptest.NewServer(http.NotFoundHandler())
	defer neighbor.Close()
	const refused = "Workers may not reach this address"
	dir := saveLinks(t)
	d := startDev(t, dir, "--fetch-allow", "public")
	d.fetches(neighbor.URL, refused)
	d.fetchesInPreview(neighbor.URL, refused)
	for flag, want := range map[string]string{"none": refused, "public,127.0.0.0/8": "404 ",
		"public, ::1\r\n127.0.0.1\n": "404 "} {
		g := start(t, "", "gateway", "--workers", "--server", d.server, "--web", "127.0.0.1:0",
			"--fetch-allow", flag, "--log-level", "debug")
		g.url = "http://" + g.find(`web port at (\S+)\n`)
		g.find("switched to a table")
		g.fetches(neighbor.URL, want)
		g.stop()
	}
	d.stop()

	up := start(t, dir, "up", "--nodes", "1", "--base-port", "0", "--timing", "slow",
		"--fetch-allow", "none")
	up.url = "http://" + up.find(`curl -d 1 (\S+)/v1/`)
	check(t, program(t, dir, "deploy", "--server", up.find(`--server (\S+)\n`)).Run())
	up.fetches(neighbor.URL, refused)
	up.stop()
}

func TestWorkersReachOnlyPublicAddressesUntilTheAdviceIsFollowed(t *testing.T) {
	t.Parallel()
	neighbor := httptest.NewServer(http.NotFoundHandler())
	defer neighbor.Close()
	link := strings.Replace(neighbor.URL, "127.0.0.1", "localhost", 1)
	const refused = "Workers may not reach this address"

	dir := saveLinks(t)
	at, err := local.FreeAddrs(1)
	check(t, err)
	n := start(t, dir, "node", "--data", t.TempDir(), "--listen", at[0].Listen, "--gossip",
		at[0].Gossip, "--http", at[0].HTTP, "--shards", "2", "--timing", "slow", "--workers",
		"--web", "127.0.0.1:0")
	n.url = "http://" + n.find(`web port at (\S+)\n`)
	n.wait("serving at")
	check(t, program(t, dir, "deploy", "--server", at[0].Listen).Run())
	n.fetches(link, refused)
	n.fetchesInPreviewAt("http://"+at[0].HTTP, link, refused)

	fetchAtGateway := func(flags ...string) string {
		g := start(t, "", append([]string{"gateway", "--workers", "--server", at[0].Listen,
			"--web", "127.0.0.1:0", "--log-level", "debug"}, flags...)...)
		defer g.stop()
		g.url = "http://" + g.find(`web port at (\S+)\n`)
		g.find("switched to a table")
		return g.get("/?" + link)
	}
	_, advice, _ := strings.Cut(fetchAtGateway(), "start nodes and gateways with ")
	if !strings.HasPrefix(advice, "--fetch-allow public,") {
		t.Fatalf("the advice is %q", advice)
	}
	for _, flags := range []string{advice, "--fetch-allow 0.0.0.0/0,::/0"} {
		if got := fetchAtGateway(strings.Fields(flags)...); !strings.HasPrefix(got, "404 ") {
			t.Errorf("with %s: got %q", flags, got)
		}
	}
	n.stop()
}

func TestDevAndUpReachLoopbackAndBelieveOnlyNamedProxies(t *testing.T) {
	t.Parallel()
	neighbor := httptest.NewServer(http.NotFoundHandler())
	defer neighbor.Close()
	dir := saveLinks(t)
	wantVisitor := func(p *process, want string) {
		t.Helper()
		q, err := http.NewRequest("GET", p.url, nil)
		check(t, err)
		q.Header.Set("X-Forwarded-For", "192.0.2.1")
		r, err := http.DefaultClient.Do(q)
		check(t, err)
		defer r.Body.Close()
		if got, _ := io.ReadAll(r.Body); string(got) != want {
			t.Errorf("the visitor is %q, want %q", got, want)
		}
	}

	d := startDev(t, dir, "--trusted-proxies", "127.0.0.1")
	d.fetches(neighbor.URL, "404 ")
	d.fetchesInPreview(neighbor.URL, "404 ")
	wantVisitor(d, "192.0.2.1")
	d.stop()

	up := start(t, dir, "up", "--nodes", "1", "--base-port", "0", "--timing", "slow")
	up.url = "http://" + up.find(`curl -d 1 (\S+)/v1/`)
	check(t, program(t, dir, "deploy", "--server", up.find(`--server (\S+)\n`)).Run())
	up.fetches(neighbor.URL, "404 ")
	wantVisitor(up, "127.0.0.1")
	up.stop()
}
