//go:build slow

package docs

import (
	"encoding/json"
	"flag"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var picture = flag.String("nginx.picture", "", "save a picture of the console in this file")

// awkwardKeys are keys that a browser or nginx would rewrite in a path.
var awkwardKeys = []string{"plain", "https://example.com/x", "QUJD//8=", "dir/", "/root", "a//b",
	"a/b", "ann/../ben", ".", "..", "100%", "%2F", "a b+c", "?x=1&y#z", `a\b;c`, "Grüße", "a\nb",
	strings.Repeat("ü", 512)}

func TestCallsAndSocketsBehindNginxInBrowser(t *testing.T) {
	slowtest.Step(t, "nginx")
	b := startBrowser(t)
	n, console := startNode(t)
	first, second := startGateway(t, n, nil), startGateway(t, n, nil)
	p := startNginx(t, first.addr, second.addr, console)
	b.openShop(p.addr)
	reachAll := func() {
		t.Helper()
		keys := slices.Concat(awkwardKeys, []string{"../../../../.."})
		var reached [][2]string
		b.run(`const all = []
			for (const key of arg) {
				const socket = ringfence.connect("Till", key)
				socket.send("at ")
				const heard = await new Promise(done => {
					socket.onmessage = e => done(e.data)
					socket.onlost = socket.onclose = e => done("closed with " + e.code)
				})
				all.push([await ringfence.object("Till", key).Key(), heard])
				socket.close()
			}
			return all`, keys, &reached)
		for i, key := range keys {
			if reached[i] != [2]string{key, "at " + key} {
				t.Errorf("a call and a socket for %q reach %q", key, reached[i])
			}
		}
	}
	reachAll()

	var large []any
	b.run(`const till = ringfence.object("Till", "large"), most = "x".repeat((8 << 20) - 2)
		return [await till.Echo(most) === most,
			await till.Echo(most + "x").catch(e => e.status + " " + e.outcome)]`, nil, &large)
	if !slices.Equal(large, []any{true, "413 did-not-run"}) {
		t.Errorf("the largest argument, and a larger one: %.200v", large)
	}

	first.stop()
	reachAll()
}

// Other clients than ringfence.js put every key into the path.
func TestClientsOtherThanBrowsersBehindNginx(t *testing.T) {
	slowtest.Step(t, "nginx")
	n, console := startNode(t)
	web := startGateway(t, n, nil).addr
	p := startNginx(t, web, web, console)
	for _, key := range awkwardKeys {
		status, body := p.send(t, "POST",
			"shop.test/objects/v1/objects/Till/"+url.PathEscape(key)+"/Key", "")
		var got string
		if err := json.Unmarshal([]byte(body), &got); err != nil || got != key {
			t.Errorf("a call for %q: %d %s", key, status, body)
		}
	}
	upload := `"` + strings.Repeat("x", 2<<20) + `"`
	if status, body := p.send(t, "POST", "app.test/v1/objects/Till/a/Echo", upload); body != upload {
		t.Errorf("2 MiB to the server of a Worker: %d %.200s", status, body)
	}
	for address, want := range map[string]int{
		"shop.test/objects/v1/openapi.json":   200,
		"shop.test//objects/v1/openapi.json":  404,
		"shop.test/ringfence/v1/admin/status": 404,
		"ops.test/ringfence/v1/admin/status":  401,
		"ops.test/ringfence/metrics":          404,
		"ops.test/ringfence/ui/../%6detrics":  404,
		"ops.test/ringfence/readyz":           404,
	} {
		if status, body := p.send(t, "GET", address, ""); status != want {
			t.Errorf("%s: %d %.200s, want %d", address, status, body, want)
		}
	}
}

// An operator logs in, calls an object as the operator and as a user, sees events, and logs out.
func TestConsoleBehindNginxInBrowser(t *testing.T) {
	slowtest.Step(t, "nginx")
	b := startBrowser(t)
	n, console := startNode(t)
	web := startGateway(t, n, nil).addr
	p := startNginx(t, web, web, console)
	b.do(chromedp.Navigate(site("ops.test", p.addr) + "/ringfence"))
	b.await(".login", "Who are you?")
	b.do(chromedp.SendKeys("#token", token+"\r"))
	b.await(".nodes", "up")
	b.do(chromedp.Reload())
	b.await(".nodes", "up")

	b.do(chromedp.Click(`header [data-page=objects]`), chromedp.Click(`.classes [href$=Till]`))
	b.await(".fields label", "Key of Till")
	b.do(chromedp.SendKeys("[name=prefix]", "a//b\r"))
	b.await("h1", "Till / a//b")
	b.await("[name=method]", "Who")
	b.do(chromedp.SendKeys("[name=method]", "Who"), chromedp.Click(".call .main"))
	b.await(".call .result", `"admin"`)
	b.do(chromedp.SendKeys("[name=user]", "ann"), chromedp.SendKeys("[name=role]", "customer\r"))
	b.await(".call .note", "as ann")
	_, atPort := p.send(t, "POST", "shop.test/objects/v1/objects/Till/a/Who", "")
	got := b.eval(`JSON.stringify(JSON.parse(document.querySelector(".result").textContent))`)
	if got != atPort {
		t.Errorf("the method sees %s, and at the web port %s", got, atPort)
	}
	if *picture != "" {
		b.await(".events .row", "Who")
		png := must(chromedp.Run(b.ctx, chromedp.CaptureScreenshot()))
		if err := os.WriteFile(*picture, png, 0o644); err != nil {
			t.Error(err)
		}
	}

	b.do(chromedp.Click(`header [data-page=tail]`))
	b.await("h1", "Tail")
	b.await(".events .bar", "Live") // a tail that nginx buffers gets no header
	await(t, func() bool {          // it shows events from when it has reached the owner
		p.send(t, "POST", "shop.test/objects/v1/objects/Till/seen/Key", "")
		return strings.Contains(b.eval("document.body.innerText"), "Till/seen")
	}, func() string { return "the tail shows no event" })

	b.do(chromedp.Click("#logout"))
	b.await(".login", "Who are you?")
	b.do(chromedp.Reload())
	b.await(".login", "Who are you?")
}
