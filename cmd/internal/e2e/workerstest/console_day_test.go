//go:build slow

package workerstest

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor/examples/browser"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var myShop = files{"wrangler.json": `{"name": "my-shop", "main": "w.js",
	"compatibility_date": "2026-06-01",
	"durable_objects": {"bindings": [{"name": "TILL", "class_name": "Till"}]},
	"migrations": [{"tag": "v1", "new_sqlite_classes": ["Till"]}]}`,
	"w.js": `import { DurableObject } from "cloudflare:workers"
export class Till extends DurableObject {
  pay() {
    console.error("the card <b>reader</b> is jammed")
    return "later"
  }
}
function applyCoupon() {
  throw new Error("no such coupon")
}
export default {
  async fetch(request, env) {
    const path = new URL(request.url).pathname
    if (path === "/coupon") applyCoupon()
    return new Response(path === "/pay" ? await env.TILL.getByName("front").pay() : "open")
  },
}`}

// openWorker goes to the page of the first Worker, and waits until its errors no longer move the
// rest.
func (u user) openWorker() {
	u.click(`[data-page=workers]`)
	u.click(".worker-list a")
	u.shows(".reading", "Steps")
	u.Until(`!!document.querySelector(".errors .note:not(:empty)")`)
}

func TestAWorkersDayOutlastsAllProcessesInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, myShop)
	u := user{browser.Start(t)}
	c := startCluster(t, dir, 3, false, "slow")
	version := c.does("deploy", "--json").deployed().Version
	gateway := start(t, "", "gateway", "--workers", "--server", strings.Join(c.Servers(), ","),
		"--web", "127.0.0.1:0", "--log-level", "debug")
	gateway.url = "http://" + gateway.find(`web port at (\S+)\n`)
	gateway.find("switched to a table")
	c.answers("", "/", "open")
	for range 2 {
		gateway.answers("/pay", "later")
	}
	for range 5 {
		gateway.get("/coupon")
	}
	gateway.stop()
	check(t, c.Stop(t.Context()))
	for _, n := range c.All {
		check(t, c.Start(n))
	}
	c.serving()

	u.Do(chromedp.EmulateViewport(1366, 1000), chromedp.Navigate("http://"+c.All[1].HTTP+"/ui/"))
	u.click(`[data-page=workers]`)
	u.shows(".worker-list td:nth-child(6)", "10")
	u.shows(".worker-list .bad", "5")
	u.openWorker()
	u.shows(".chart:nth-child(1) .figure", "10")
	u.shows(".chart:nth-child(2) .figure", "5 (50 %)")
	u.shows(".legend", "deployed "+version)
	u.shows(".errors .found", "7 errors in 2 groups")

	u.click(".group summary")
	for _, text := range []string{"5 times", "no such coupon", "applyCoupon", "w.js:9", "GET",
		"/coupon", "gateway"} {
		u.shows(".group[open]", text)
	}
	u.Picture("DAY_PICTURE")
	u.retype(".errors input", "", "JAMMED")
	u.shows(".errors .found", "2 errors in 1 group")
	u.click(".group summary")
	u.shows(".group[open] .stack", "the card <b>reader</b> is jammed")
	u.shows(".group[open] .facts a", "Till/front pay")
	u.Do(chromedp.EmulateViewport(380, 800))
	u.click(".group[open] p a")
	u.shows(".events .row", "Till/front")
}
