//go:build slow

package workerstest

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// comesBack checks a condition now, after a reload, and after Back from another page.
func (u user) comesBack(condition string) {
	u.Until(condition)
	u.Do(chromedp.Reload())
	u.Until(condition)
	u.Until(`document.readyState === "complete"`) // until then, a script replaces the entry
	u.Until(`(location.hash = "#/object/No/where", true)`)
	u.shows("h1", "No / where")
	u.Until(`(history.back(), true)`)
	u.Until(`!document.title.includes("where") && !document.querySelector(".absent:not([hidden])")`)
	u.Until(condition)
}

// controls lists the state of all controls except the code and the value of a secret.
const controls = `JSON.stringify([...document.querySelectorAll(
	"main :is(input, textarea, select, details, [aria-pressed])")]
	.filter(e => !e.matches(".source *, .secrets textarea"))
	.map(e => [e.value, e.checked, e.open, e.ariaPressed]))`

// A control that is added to a page is tested too.
func TestEveryControlOutlastsReloadAndBackInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	v := startMarketAsAdmin(t)
	v.Do(chromedp.EmulateViewport(1280, 400))
	v.eachPage(func(name string) {
		switch name { // these parts arrive by requests of their own
		case "cluster":
			v.shows("main", "more object")
		case "objects":
			v.shows(".classes", "unused")
		case "object":
			v.Until(`!!document.querySelector(".call textarea")`)
		case "worker":
			v.click("[data-period=week]")
			v.click("[data-kind=others]")
			v.shows(".day h2", "7 days")
			v.shows(".errors", "no receipt")
			v.shows(".errors", "no card")
			v.shows(".errors", "sold out")
		}
		v.Until(`(document.querySelectorAll("main details").forEach(d => d.open = true), true)`)
		v.Until(`(document.querySelectorAll("main :is(input, textarea, select)").forEach(e => {
			if (e.matches(".source *")) return
			if (e.type === "checkbox") e.checked = true
			else if (e.options) e.selectedIndex = e.length - 1
			else e.value = e.matches(".secrets textarea") ? "hunter2" : e.type === "number" ? 10 :
				e.matches(".errors *") ? "o" : "k"
			if (e.name === "version") e.value = "" // a workflow has none
			for (const type of ["input", "change"]) e.dispatchEvent(new Event(type))
		}), true)`)
		want, err := chromedp.Run(v.Ctx, chromedp.Evaluate[string](controls))
		check(t, err)
		v.comesBack(fmt.Sprintf("%s === %q", controls, want))
		v.Until(`!/hunter2|rf1_/.test(location.href + JSON.stringify(history.state))`)
	})
}

func TestResultsAndPositionsOutlastReloadAndBackInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	v := startMarketAsAdmin(t)
	v.Do(chromedp.EmulateViewport(1280, 500))
	scroll := func(top int) string {
		v.Until(fmt.Sprintf(`(m => (m.scrollTop = %d, m.scrollTop === %[1]d &&
			!!history.state.values.scroll?.includes("%[1]d")))(
			document.querySelector("main"))`, top))
		return fmt.Sprintf(`document.querySelector("main").scrollTop === %d`, top)
	}

	v.open("workers/market")
	loaded := showing(".versions", "first") + "&&" + showing(".requests", "/fail") + "&&" +
		showing(".errors", "sold") + "&&" + showing(".legend", "Steps")
	v.Until(loaded)
	v.comesBack(loaded + "&&" + scroll(555))

	v.open("store/RingfenceKV/market.KV")
	v.click(`[data-key="key/book"] button`)
	v.shows(".store pre", "€€€")
	v.comesBack(showing(".store pre", "€€€") + "&&" + scroll(444))
	v.click("#next")
	v.comesBack(showing("main", "2 keys on this page"))

	v.open("store/RingfenceR2/labels")
	v.retype(".store input", "", "x/")
	v.shows("main", "1 key on this page")
	v.click(".content button")
	v.comesBack(showing(".store pre", "best before") + "&&" + showing("main", "1 key on"))

	v.open("tokens")
	v.shows(".tokens table", "eve")
	v.retype("[name=name]", "", "bob")
	v.click(".tokens form button")
	v.shows(".tokens .secret", "rf1_")
	v.Until(`!(location.href + JSON.stringify(history.state)).includes("rf1_")`)

	// A canary keeps its percentage, also when it moves on to somebody else's version.
	v.open("workers/market")
	v.click("a.edit")
	v.click(`.files [href$="price.js"]`)
	v.retype(".source textarea", "1", "2")
	v.retype("#percent", "100", "10")
	v.retype("#message", "", "canary")
	v.click("#preview")
	v.click("#request summary")
	v.retype("[name=headers]", "", "Accept: text/plain\rAuthorization: Bearer hunter2")
	v.click("#request button")
	v.comesBack(showing(".result", "price 2") + "&&" + showing(".preview .logs", "the price is 2"))
	v.Until(`document.querySelector("[name=headers]").value === "Accept: text/plain" &&
		!JSON.stringify(history.state).includes("hunter2") &&
		document.querySelector(".preview .logs").innerText.match(/the price/g).length === 1`)
	save(t, v.project, files{"w.js": market["w.js"] + "\n// theirs"})
	v.does("deploy")
	v.shows(".offer", "Continue from")
	v.click(".offer button")
	v.Until(`!!document.querySelector(".offer:empty")`)
	v.deploy("at 10 %")
	v.comesBack(showing(".offer", "gradual rollout"))
	v.openWorker()
	v.shows(".versions tbody tr", "canary")
	v.shows(".legend", "3 deployments")

	// The node sets a secret, and its response is lost.
	v.Until(`(real => (window.fetch = async (url, options) => {
		const response = await real(url, options)
		if (url.endsWith("/worker-secret")) throw new TypeError("Failed to fetch")
		return response
	}, true))(fetch)`)
	v.retype(".secrets input", "", "LOST")
	v.retype(".secrets textarea", "", "hunter2")
	v.click(".secrets form button")
	v.comesBack(showing(".secrets .note", "may have run"))
	v.retype(".secrets input", "LOST", "FOUND")
	v.retype(".secrets textarea", "", "hunter2")
	v.click(".secrets form button")
	v.shows(".secrets ul", "FOUND")
	v.comesBack(showing(".secrets ul", "FOUND") + "&& !" + showing(".secrets", "may have run"))
}
