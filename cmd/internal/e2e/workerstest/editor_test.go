//go:build slow

package workerstest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/examples/browser"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

const tallyCode = `import { DurableObject } from "cloudflare:workers"

export class Tally extends DurableObject {
  add() {
    const n = this.get() + 1
    this.ctx.storage.kv.put("n", n)
    console.log("now", n)
    return n
  }

  get() {
    return this.ctx.storage.kv.get("n") ?? 0
  }

  fetch() {
    const [client, server] = Object.values(new WebSocketPair())
    this.ctx.acceptWebSocket(server)
    return new Response(null, { status: 101, webSocket: client })
  }

  webSocketMessage(socket, text) {
    socket.send(text + " " + this.get())
  }
}

export default {
  async fetch(request, env) {
    const tally = env.TALLY.getByName("a")
    if (request.headers.has("Upgrade")) return tally.fetch(request)
    return new Response("<h1 style='color: teal'>" + await tally.add() + "</h1>",
      { headers: { "Content-Type": "text/html" } })
  },
}
`

var tally = files{"src/w.js": tallyCode, "wrangler.json": `{"name": "tally",
	"main": "src/w.js", "compatibility_date": "2026-06-01",
	"durable_objects": {"bindings": [{"name": "TALLY", "class_name": "Tally"}]},
	"migrations": [{"tag": "v1", "new_sqlite_classes": ["Tally"]}]}`}

// user is somebody at the console.
type user struct{ browser.Tab }

func (u user) shows(selector, text string) {
	u.Until(fmt.Sprintf(`!!document.querySelector(%q)?.textContent.includes(%q)`, selector, text))
}

func (u user) click(selector string) {
	u.Until(fmt.Sprintf(`!!document.querySelector(%q)?.matches(":not(:disabled)")`, selector))
	u.Do(chromedp.Click(selector))
}

// retype selects a text in a field, and types over it. A field takes no focus while its page is
// still hidden, and the keys would then be lost.
func (u user) retype(selector, old, text string) {
	u.Until(fmt.Sprintf(`(f => { const at = f?.value.indexOf(%q) ?? -1
		if (at < 0) return false
		f.focus()
		if (f.type === "number") f.select(); else f.setSelectionRange(at, at + %d)
		return document.activeElement === f })(document.querySelector(%q))`,
		old, len(old), selector))
	u.Do(chromedp.KeyEvent(text))
}

// deploy deploys changes, and waits for the page of their version.
func (u user) deploy(split string) {
	u.Until(`(window.before = document.querySelector("h1"), true)`)
	u.click("#deploy")
	u.click("#confirm")
	u.Until(`!before.isConnected`)
	u.shows(".editor", split)
}

// The preview copies objects from other nodes, with the certificate of the console's node.
func TestEditorOfAClusterInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, tally)
	u := user{browser.Start(t)}
	c := startCluster(t, dir, 3, true, "slow")
	first := c.does("deploy", "--json").deployed().Version
	c.does("call", "Tally/a", "add").says("^1\n")
	console := c.All[c.owners()(actor.ID{Class: "Tally", Key: "a"}).Number%3]

	u.Do(chromedp.Navigate("http://" + console.HTTP + "/ui/"))
	u.openWorker()
	u.click("a.edit")
	u.retype(".source textarea", "+ 1", "+ 100")
	u.click("#preview")
	u.click("#request button")
	u.shows(".result .body", ">101</h1>")
	u.click("#stop")
	u.shows(".preview", "has ended")
	c.does("call", "Tally/a", "get").says("^1\n")

	deploys := func(percent string) {
		u.retype("#percent", "100", percent)
		u.deploy("at " + percent + " %")
	}
	// sendAll ends a split in favour of a row of the list, and returns to the draft.
	sendAll := func(row string) {
		u.openWorker()
		u.Until(`(confirm = () => true, true)`)
		u.click(".versions tbody tr:" + row + " button")
		u.shows("main", "tally runs ")
		u.click(".versions a:has(+ small)")
	}

	// A trial at 10 % is corrected, after a rollback and after all have got it.
	deploys("10")
	u.retype(".source textarea", "+ 100", "+ 200")
	sendAll("last-child")
	u.shows(".offer", "now runs "+first)
	u.click(".offer button + button") // Keep my code
	deploys("10")
	u.retype(".source textarea", `"now"`, `"is"`)
	sendAll("first-child")
	deploys("100")
	c.does("call", "Tally/a", "add").says("^201\n")

	// The patch has the changes of all three deployments.
	u.Until(`(URL.createObjectURL = b => (b.text().then(t => window.saved = t), "#"),
		HTMLAnchorElement.prototype.click = () => {}, true)`)
	u.click("#patch")
	u.Until(`["-    const n = this.get() + 1\n", "+ 200\n", '"is"']
		.every(s => window.saved?.includes(s))`)

	u.Do(chromedp.EmulateViewport(380, 800))
	u.Picture("NARROW_EDITOR_PICTURE")
	u.click("#worker")
	u.shows(".versions", first)
	u.Until(`document.documentElement.scrollWidth <= 380`)
	u.Picture("NARROW_WORKERS_PICTURE")
}

// The console adds up what other nodes have served.
func TestRolloutIsConfirmedAndJudgedInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, tally)
	u := user{browser.Start(t)}
	c := startCluster(t, dir, 3, false, "slow")
	first := c.does("deploy", "--json").deployed().Version
	u.Do(chromedp.EmulateViewport(1366, 800),
		chromedp.Navigate("http://"+c.All[0].HTTP+"/ui/#/workers/tally"))
	u.shows(".traffic", "No requests")
	u.click("a.edit")
	u.retype(".source textarea", "tally.add()", "tally.add() + typo")

	u.click("#deploy")
	u.shows(".review", "to all requests")
	u.shows(".diff del", `tally.add() + "</h1>"`)
	u.shows(".diff ins", "+ typo")
	u.Do(chromedp.KeyEvent("\r")) // Cancel has the focus
	u.shows(".editor", "Nothing was deployed")
	c.does("call", "Tally/a", "add").says("^1\n")

	u.retype("#percent", "100", "50")
	u.deploy("at 50 %")
	statuses := map[int]int{}
	for i := range 60 {
		status, _, err := fetch(c.All[1+i%2], "", "/")
		check(t, err)
		statuses[status]++
	}
	showsCounts := func() {
		const next = "[data-kind=request] tr:nth-child(2)"
		const stable = "[data-kind=request] tr:nth-child(3)"
		u.shows(next+" .bad", fmt.Sprint(statuses[500], " (100 %)"))
		u.shows(stable, first)
		u.shows(stable+":not(:has(.bad)) td:nth-child(2)", fmt.Sprint(statuses[200]))
	}
	u.click(".offer a")
	showsCounts()
	u.Picture("TRAFFIC_PICTURE")

	// Somebody rolls back while the dialog is open.
	u.click("a.edit")
	u.click("#deploy")
	showsCounts()
	u.Picture("REVIEW_PICTURE")
	u.Do(chromedp.EmulateViewport(380, 800))
	u.Picture("NARROW_REVIEW_PICTURE")
	c.does("rollback")
	u.click("#confirm")
	u.shows(".problems", "somebody has deployed it since")
	u.openWorker()
	u.shows(".traffic tr:has(.bad)", "retired")
}

func TestEditorInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	dir := t.TempDir()
	save(t, dir, tally)
	tab := user{browser.Start(t)}
	d := startDev(t, dir)
	d.calls("1", "Tally/a", "add")

	shows, click, retype := tab.shows, tab.click, tab.retype
	const area = `document.querySelector(".source textarea")`
	tab.Do(chromedp.EmulateViewport(1366, 800), chromedp.Navigate(d.find(`Console: (\S+)\n`)))
	tab.openWorker()
	click("a.edit")

	retype(".source textarea", "+ 1", "+ ;\t")
	click("#preview")
	shows(".problems", "src/w.js:5:28: Unexpected")
	tab.Do(chromedp.Reload())
	click(".problems .place")
	tab.Until(area + `.selectionStart === ` + fmt.Sprint(strings.Index(tallyCode, "+ 1")+2))
	tab.Picture("EDITOR_ERROR_PICTURE")
	retype(".source textarea", "+ ;  ", "+ 100")
	tab.Do(chromedp.Reload())
	tab.Until(`!!` + area + `?.value.includes("+ 100\n")`)

	// The preview goes on from the real object's 1.
	click("#preview")
	tab.Until(`(addEventListener("message", e => window.framed = e.origin + " " + e.data), true)`)
	click("#request button")
	shows(".result .body", ">101</h1>")
	shows(".preview .logs", "now 101")
	tab.Until(`window.framed === "null shown"`)
	tab.Picture("EDITOR_PICTURE")
	// A laptop shows 25 lines of code, the log and the buttons at once.
	tab.Until(area + `.clientHeight > 25 * 19 && [".preview .logs", "#deploy"].every(s =>
		document.querySelector(s).getBoundingClientRect().bottom <= innerHeight)`)
	click("#socket button")
	retype("#send input", "", "ping")
	click("#send button")
	shows(".preview .logs", "ping 101")
	retype("#call [name=key]", "", "a")
	retype("#call [name=method]", "", "add")
	click("#call button")
	shows(".result", "201")
	d.calls("1", "Tally/a", "get")
	click("#stop")
	shows(".preview", "has ended")

	retype("#percent", "100", "30")
	retype("#message", "", "by hundreds")
	tab.deploy("at 30 %")
	tab.openWorker()
	shows(".versions", "by hundreds")
	shows(".runs", "at 30 %")
	tab.Picture("WORKERS_PICTURE")
	click("a.edit")
	click("#deploy") // without further changes
	shows(".diff ins", "+ 100")
	click("#confirm")
	shows(".editor", "at 100 %")
	d.calls("101", "Tally/a", "add")

	// Somebody else deploys while the page is open.
	retype(".source textarea", "+ 100", "+ 200")
	save(t, dir, files{"src/w.js": strings.Replace(tallyCode, "+ 1", "+ 7", 1)})
	shows(".offer", "was deployed since you began")
	click("#deploy")
	shows(".problems", "somebody has deployed it since")
	click(".offer button")
	shows(".problems", "it has changed src/w.js too")
	click("#patch")
	shows(".editor", "git apply tally-")
	d.calls("108", "Tally/a", "add")

	// Changes to other files move on to the version that runs.
	tab.Until(`(confirm = () => true, prompt = () => "src", true)`)
	click(".chooser button")
	shows(".problems", "a file and a directory")
	tab.Until(`(prompt = () => "src/more.js", true)`)
	click(".chooser button")
	shows(".fill .bar", "src/more.js")
	retype(".source textarea", "", "// mine")
	retype("#filter", "", "W.j")
	tab.Until(`document.querySelectorAll(".files a").length === 1`)
	click(".files a")
	click(".fill .bar button") // undoes all in this file
	click(".offer button")
	tab.Until(`!!` + area + `?.value.includes("+ 7\n")`)
	shows(".files", "src/more.js new")
}
