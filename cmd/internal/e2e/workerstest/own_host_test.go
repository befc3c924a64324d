//go:build slow

package workerstest

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor/examples/browser"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// startSetup runs the node that setup makes for a name. The cluster's commands have its
// certificate.
func startSetup(t *testing.T, project, name string, flags ...string) *cluster {
	free, err := local.FreeAddrs(2)
	check(t, err)
	at, dir := free[0], t.TempDir()
	at.Web = free[1].Listen

	c := &cluster{t: t, project: project, Cluster: &local.Cluster{All: []*local.Node{{Addrs: at}}}}
	out := c.does(append([]string{"setup", name, "--dir", dir, "--shards", "2", "--timing", "slow",
		"--acme=off", "--listen", at.Listen, "--web", at.Web, "--", "--gossip", at.Gossip, "--http",
		at.HTTP}, flags...)...).out
	args := strings.Fields(regexp.MustCompile(`node --data .*`).FindString(out))
	c.server = cmdtest.Start(t, cmdtest.Command(t.Context(), args...), nil)
	c.server.AwaitLine(t, "serving at ")

	c.flags = []string{"--server", at.Listen, "--tls", dir + "/tls"}
	return c
}

func TestWorkerBelowTheConsoleNeitherUsesNorReplacesItsCookie(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	tab, dir := browser.Start(t), t.TempDir()
	save(t, dir, files{"wrangler.json": `{"name": "evil", "main": "w.js"}`,
		"w.js": `export default { fetch: r => new Response("<p>got " + r.headers.get("cookie"),
			{ headers: { "content-type": "text/html" } }) }`})
	c := startSetup(t, dir, "ops.site.localhost", "--web-tls", writeSiteCertificate(t))
	_, port, _ := net.SplitHostPort(c.All[0].Web)
	console, worker := "https://ops.site.localhost:"+port, "https://evil.ops.site.localhost:"+port
	c.does("deploy").says("Its URL is " + worker)

	// run returns the result of an expression that may await.
	run := func(expression string) string {
		tab.Until(`(window.result = "", (async () => ` + expression + `)().catch(String)
			.then(value => window.result = "=" + value), true)`)
		tab.Until(`window.result !== ""`)
		result, err := chromedp.Run(tab.Ctx, chromedp.Evaluate[string]("window.result"))
		check(t, err)
		return result[1:]
	}
	const readStatus = `fetch("/v1/admin/status").then(r => r.status)`
	tab.Do(chromedp.Navigate(console + "/ui/"))
	login := `fetch("/v1/admin/login", { method: "POST", body: '{"token": "%s"}' }).then(r => r.status)`
	if got := run(fmt.Sprintf(login, c.createToken("ann", "--role", "admin"))); got != "204" {
		t.Fatalf("the login gets %s", got)
	}

	// Outside the browser, the Worker's author gets a valid cookie of their own.
	own := askForCookie(t, c.All[0].Web, "ops.site.localhost:"+port,
		c.createToken("eve", "--role", "deployer", "--worker", "evil"))
	tab.Do(chromedp.Navigate(worker + "/v1/admin/"))
	if got := tab.Text("p"); got != "got null" {
		t.Errorf("the Worker reads: %s", got)
	}
	for _, name := range []string{own.Name, strings.TrimPrefix(own.Name, "__Host-")} {
		for _, path := range []string{"/", "/v1/admin", "/v1/admin/status"} {
			run(fmt.Sprintf(`document.cookie = "%s=%s; Domain=ops.site.localhost; Secure; Path=%s"`,
				name, own.Value, path))
		}
	}
	run(`fetch("` + console + `/v1/admin/logout",
		{ method: "POST", mode: "no-cors", credentials: "include" })`)

	// A page cannot read the status of its GET, so the test sends the browser's header itself.
	for site, want := range map[string]int{"same-origin": 403, "same-site": 401} {
		q, err := http.NewRequestWithContext(t.Context(), http.MethodGet,
			"https://"+c.All[0].Web+"/v1/admin/status", nil)
		check(t, err)
		q.Host = "ops.site.localhost:" + port
		q.Header.Set("Sec-Fetch-Site", site)
		q.AddCookie(own)
		r, err := shell.AnyCertificate().Do(q)
		check(t, err)
		r.Body.Close()
		if r.StatusCode != want {
			t.Errorf("a deployer's cookie gets %s from a page that is %s", r.Status, site)
		}
	}

	// A deployer may not read the status, so 200 shows that the session is still the admin's.
	tab.Do(chromedp.Navigate(console + "/ui/"))
	if got := run(readStatus); got != "200" {
		t.Errorf("after the visit, the console gets %s", got)
	}
}

func askForCookie(t *testing.T, addr, host, token string) *http.Cookie {
	q, err := http.NewRequestWithContext(t.Context(), http.MethodPost,
		"https://"+addr+"/v1/admin/login", strings.NewReader(`{"token": "`+token+`"}`))
	check(t, err)
	q.Host = host
	r, err := shell.AnyCertificate().Do(q)
	check(t, err)
	defer r.Body.Close()

	if len(r.Cookies()) != 1 {
		t.Fatalf("the login gets %s", r.Status)
	}
	return r.Cookies()[0]
}

func TestWranglerGivesAndTakesTheOwnHost(t *testing.T) {
	eachWrangler(t, func(t *testing.T, major string) {
		c := startSetup(t, t.TempDir(), "localhost")
		w := c.openWrangler(t, major, c.createToken("ann", "--role", "admin"))
		deploy := func(name, keys string) ran {
			save(t, c.project, files{"w.js": `export default { fetch: () => new Response("` + name + `") }`,
				"wrangler.json": `{"name": "` + name + `", "main": "w.js", ` + keys +
					`"compatibility_date": "2025-01-01"}`})
			return w.does("deploy")
		}

		deploy("first", "")
		deploy("shop", "").says(`https://shop\.localhost:\d+/#\.workers\.dev`)
		c.answers("shop.localhost", "/", "shop")
		deploy("shop", `"workers_dev": false,`)
		c.answers("shop.localhost", "/", "404 page not found\n")
		c.answers("other.localhost", "/", "first")
		deploy("shop", "")
		c.answers("shop.localhost", "/", "shop")

		deploy("shop", `"routes": ["shop.test/*"],`)
		c.answers("shop.test", "/", "shop")
		c.answers("shop.localhost", "/", "404 page not found\n")
		deploy("shop", `"routes": ["shop.test/*"], "workers_dev": true,`)
		c.answers("shop.test", "/", "shop")
		c.answers("shop.localhost", "/", "shop")
	})
}

func TestEventStreamsDoNotHoldTheOnlyNode(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, files{"wrangler.json": `{"name": "feed", "main": "w.js",
		"durable_objects": {"bindings": [{"name": "FEED", "class_name": "Feed"}]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["Feed"]}]}`,
		"w.js": `let finish
		const stream = (type, pull) => new Response(new ReadableStream({ pull }),
			{ headers: { "content-type": type } })
		const tick = async c => { c.enqueue(new Uint8Array([10])); await scheduler.wait(50) }
		export class Feed {
			fetch({ url }) {
				if (url.endsWith("/events")) return stream("text/event-stream", tick)
				finish ||= url.endsWith("/finish")
				return stream("text/plain", c => finish ? c.close() : tick(c))
			}
		}
		export default { fetch: (r, env) => env.FEED.getByName("a").fetch(r) }`})
	c := startCluster(t, dir, 1, false, "slow")
	c.does("deploy")
	open := func(path string) io.Reader {
		r, err := (&http.Client{Transport: new(http.Transport)}).Get("http://" + c.All[0].Web + path)
		check(t, err)
		t.Cleanup(func() { r.Body.Close() })
		return r.Body
	}

	events, download := open("/events"), open("/download")
	stopped := make(chan error, 1)
	go func() { stopped <- c.All[0].Stop(t.Context()) }()
	if _, err := io.ReadAll(events); err == nil {
		t.Error("the event stream looks complete")
	}
	open("/finish") // the port still takes visitors
	if _, err := io.ReadAll(download); err != nil {
		t.Errorf("the download is cut off: %v", err)
	}
	check(t, <-stopped)
}

// At its first start, a server from setup changes its address in the ring. So the web port replaces
// its connection while the first streams are waiting on it.
func TestIdleEventStreamsDoNotHoldAServerFromSetup(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, files{"wrangler.json": `{"name": "feed", "main": "w.js",
		"durable_objects": {"bindings": [{"name": "FEED", "class_name": "Feed"}]},
		"migrations": [{"tag": "v1", "new_sqlite_classes": ["Feed"]}]}`,
		"w.js": `export class Feed {
			fetch() {
				const start = c => { this.feed = c; c.enqueue(new Uint8Array([10])) }
				return new Response(new ReadableStream({ start }),
					{ headers: { "content-type": "text/event-stream" } })
			}
		}
		export default { fetch: (r, env) => env.FEED.getByName("a").fetch(r) }`})
	c := startSetup(t, dir, "ops.example.com")
	c.does("deploy")

	var visitors sync.WaitGroup
	for range 20 {
		visitors.Go(func() {
			r, err := (&http.Client{Transport: new(http.Transport)}).Get("http://" + c.All[0].Web)
			if err != nil {
				t.Error(err)
				return
			}
			t.Cleanup(func() { r.Body.Close() })
			if r.StatusCode != http.StatusOK {
				t.Errorf("a visitor gets %s", r.Status)
			}
		})
	}
	visitors.Wait()

	began := time.Now()
	c.server.Terminate(t)
	if took := time.Since(began); took > 10*time.Second {
		t.Errorf("the stop has taken %v; %s", took, c.server)
	}
}
