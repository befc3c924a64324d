//go:build slow

package workerstest

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/ringfence/ringfence/actor/examples/browser"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var echoShop = files{"wrangler.json": `{"name": "shop", "main": "w.js",
	"compatibility_date": "2026-06-01", "routes": ["shop.test/*", "*.shop.test/api/*"]}`,
	"w.js": `export default {
  fetch(request, env) {
    const status = Number(new URL(request.url).searchParams.get("status") ?? 200)
    return new Response(env.KEY ?? "no key", {status})
  },
}`}

func (u user) logIn(token string) {
	u.Do(chromedp.WaitVisible("#token"))
	u.retype("#token", "", token)
	u.click(".login button")
}

// looksAt takes pictures at two widths, and checks that the narrow page does not scroll sideways.
func (u user) looksAt(picture string) {
	u.Picture(picture)
	u.Do(chromedp.EmulateViewport(380, 2400))
	u.Until(`document.querySelector("main").scrollWidth <= 380 && document.body.scrollWidth <= 380`)
	u.Picture("NARROW_" + picture)
	u.Do(chromedp.EmulateViewport(1280, 1400))
}

func TestRequestsAndSecretsOfAWorkerInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, echoShop)
	u := user{browser.Start(t)}
	c := startCluster(t, dir, 3, false, "slow")
	c.does("deploy", "--host", "*", "--host", "shop.test", "--host", "*.shop.test/api/*")
	gateway := start(t, "", "gateway", "--workers", "--server", strings.Join(c.Servers(), ","),
		"--web", "127.0.0.1:0", "--log-level", "debug")
	gateway.url = "http://" + gateway.find(`web port at (\S+)\n`)
	gateway.find("switched to a table")

	u.Do(chromedp.EmulateViewport(1280, 1400), chromedp.Navigate("http://"+c.All[1].HTTP+"/ui/"))
	u.openWorker()
	u.shows(".requests", "No requests")
	u.Until(fmt.Sprintf(`[...document.querySelectorAll(".about a")].map(a => a.href).join() ===
		"http://shop.test:%[1]s/,http://127.0.0.1:%[1]s/"`, strings.Split(c.All[1].Web, ":")[1]))

	const secret = "first-line-of-the-key\nsecond-line"
	u.retype(".secrets input", "", "KEY")
	u.click(".secrets textarea")
	u.Until(fmt.Sprintf(`document.execCommand("insertText", false, %q)`, secret+"\n")) // a paste
	u.click(".secrets form button")
	u.shows(".secrets .note", "KEY is set")
	u.shows(".secrets li", "KEY")
	gateway.get("/early/hook-4711-secret?status=201")
	u.shows(".requests tbody", "/early/hook-4711-secret")
	u.retype(".secrets input", "", "HOOK")
	u.retype(".secrets textarea", "", "hook-4711-secret"+kb.Enter)
	u.shows(".secrets .note", "HOOK is set")
	u.shows(".requests tbody", "/early/[secret HOOK]")
	c.answers("", "/", secret)

	for range 60 {
		gateway.get("/old")
	}
	gateway.get("/missing?status=404&password=in-the-query")
	gateway.get("/hooks/hook-4711-secret?status=503")
	gateway.get("/<img/src=x/onerror=document.title=1>?status=404")
	u.shows(".requests tbody tr:nth-child(1)", "/%3Cimg/src=x/onerror=document.title=1%3E")
	u.shows(".requests tbody tr:nth-child(2) .status", "503")
	u.shows(".requests tbody tr:nth-child(3)", "/missing")
	u.shows(".statuses", "200 63")
	u.shows(".statuses", "404 2")
	u.shows(".statuses", "503 1")

	for _, p := range []struct{ period, heading, steps string }{
		{"week", "Last 7 days", "Steps of 60 minutes"},
		{"day", "Last 24 hours", "Steps of 5 minutes"},
		{"hour", "Last hour", "Steps of 5 minutes"},
	} {
		u.click("[data-period=" + p.period + "]")
		u.shows(".day h2", p.heading)
		u.shows(".reading", p.steps)
		u.shows(".chart:nth-child(1) .figure", "67")
		u.looksAt(strings.ToUpper(p.period) + "_TRAFFIC_PICTURE")
	}
	u.click(".requests > button")
	u.Until(`document.querySelectorAll(".requests tbody tr").length === 50`)
	u.Until(`!/hook-4711|in-the-query|first-line/.test(document.body.innerHTML) &&
		!document.querySelector("main img") && !document.querySelector(".secrets textarea").value`)

	u.Until(`!!(window.confirm = () => true)`)
	u.click(`[aria-label="Delete KEY"]`)
	u.shows(".secrets .note", "KEY is deleted")
	c.answers("", "/", "no key")
}

func TestServersAndTokensInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	u := user{browser.Start(t)}
	admin, ci, _ := startTenants(t)
	u.Do(chromedp.EmulateViewport(1280, 1400),
		chromedp.Navigate("http://"+admin.All[1].HTTP+"/ui/"))
	u.logIn(strings.TrimSpace(admin.does("token", "create", "eve", "--role", "admin").out))
	u.shows(".usage tbody tr:nth-child(3) td:nth-child(2)", "B free of")
	u.shows(".usage tbody tr:nth-child(3) td:nth-child(3)", "MB of")
	u.shows(".usage", admin.All[0].Listen)
	u.shows(".certificates", "the cluster's authority")
	u.shows(".certificates", " days")
	u.looksAt("SERVERS_PICTURE")

	u.click(`[data-page=tokens]`)
	u.shows(".tokens table", "deployer of shop")
	u.retype(`[name=name]`, "", "ci")
	u.click(".tokens form button")
	u.shows(".tokens", "a valid token has the name ci")
	u.retype(`[name=name]`, "ci", "bob")
	u.Do(chromedp.SendKeys(`[name=role]`, "d"), chromedp.WaitVisible(`[name=workers]`))
	u.retype(`[name=workers]`, "", "shop, wiki ")
	u.click(".tokens form button")
	u.shows(".tokens tbody tr", "deployer of shop, wiki")
	u.shows(".tokens tbody tr", "admin/eve")
	u.looksAt("TOKENS_PICTURE")

	token, err := chromedp.Run(u.Ctx, chromedp.Text(".tokens .secret"))
	check(t, err)
	ci.run(0, token, "login").says("deployer/bob, for shop, wiki")
	ci.does("deploy")

	u.Until(`!!(window.confirm = () => true)`)
	u.click(`[aria-label="Revoke ci"]`)
	u.shows(".tokens", "ci is revoked")
	u.shows(".tokens .secret", token)
	u.click(`[aria-label="Revoke bob"]`)
	u.shows(".tokens tbody tr", "revoked")
	u.Until(`!document.body.innerHTML.includes("rf1_")`)
	admin.does("token", "list").says(`bob.*revoked`)
}

func TestOnlyAdminsChangeTokensAndOthersSecrets(t *testing.T) {
	t.Parallel()
	admin, ci, deployer := startTenants(t)
	admin.does("deploy", ci.project)
	reader := strings.TrimSpace(admin.does("token", "create", "bob", "--role", "reader").out)
	eve := strings.TrimSpace(admin.does("token", "create", "eve", "--role", "admin").out)
	const ofPort = "so that this machine must log in too"
	secretOf := func(worker string) string {
		return fmt.Sprintf(`{"worker": %q, "name": "KEY", "value": "changed"}`, worker)
	}

	for _, c := range []struct {
		token, operation, body string
		want                   int
	}{
		{reader, "worker-secret", secretOf("shop"), 403},
		{reader, "worker-requests", `{"worker": "blog"}`, 200},
		{reader, "servers", "{}", 200},
		{reader, "token-list", "{}", 403},
		{reader, "token-create", `{"name": "x", "role": "reader", "expires": "1h"}`, 403},
		{reader, "token-revoke", `{"name": "ci"}`, 403},
		{deployer, "worker-secret", secretOf("blog"), 403},
		{deployer, "worker-secret", `{"worker": "blog", "name": "KEY", "delete": true}`, 403},
		{deployer, "worker-secret", secretOf("shop"), 200},
		{deployer, "worker-requests", `{"worker": "blog"}`, 403},
		{deployer, "worker-requests", `{"worker": "shop"}`, 200},
		{deployer, "servers", "{}", 403},
		{deployer, "token-create", `{"name": "x", "role": "admin", "expires": "1h"}`, 403},
		{deployer, "token-revoke", `{"name": "bob"}`, 403},
		{ofPort, "token-create", `{"name": "x", "role": "node", "expires": "1h"}`, 403},
		{eve, "token-create", `{"name": "Ann Smith", "role": "reader", "expires": "1h"}`, 400},
		{eve, "token-revoke", fmt.Sprintf(`{"name": %q}`, reader), 200},
		{reader, "servers", "{}", 401},
	} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost,
			"http://"+admin.All[0].HTTP+"/v1/admin/"+c.operation, strings.NewReader(c.body))
		check(t, err)
		r.Header.Set("Authorization", "Bearer "+c.token)
		resp, err := http.DefaultClient.Do(r)
		check(t, err)
		body, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		if resp.StatusCode != c.want {
			t.Errorf("%s %s: got %s %s, want %d", c.operation, c.body, resp.Status, body, c.want)
		}
	}
	if out := admin.does("secret", "list").out; strings.Contains(out, "KEY") {
		t.Errorf("blog has got a secret:\n%s", out)
	}
}
