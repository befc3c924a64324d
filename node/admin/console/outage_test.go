//go:build slow

package console_test

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestNoHealthIsClaimedWithoutTheNodeInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	b, nodes := startBrowser(t), start(t, 3, "")
	b.do(chromedp.Navigate(nodes[0].url))
	b.await("main", "1 more node may fail", "free of")
	b.want(`document.querySelector("#stale").hidden`, "true")
	b.until(`performance.getEntriesByType("resource").some(r => r.name.endsWith("/preview.js"))`)

	nodes[0].stop()
	b.await("main", "health is not known", "Other nodes have this page too")
	b.await("#stale", "Not current")
	b.want(`/may fail|\bup\b|Checked|free of/.exec(document.body.innerText)`, "null")
	b.pictures("outage")
	b.do(chromedp.Click("[data-page=objects]"))
	b.await("main", "Objects", "does not answer")

	nodes[0].run(t)
	b.do(chromedp.Click(`[data-page=""]`))
	b.await("main", "1 more node may fail", "free of")
	b.want(`document.querySelector("#stale").hidden`, "true")
}

func TestAHungNodeIsNotShownAsUpInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	b, m := startBrowser(t), start(t, 1, "")[0]
	b.do(chromedp.Navigate(m.url))
	b.await("main", "each on 1 node ·")
	// Only the request for the findings times out.
	b.eval(`window.fetch = (url, {signal}) => new Promise((_, fail) =>
		url.endsWith("/health") && signal.addEventListener("abort", fail)), ""`)
	b.await("#stale", "Not current")
	b.await(".nodes .state", "not known")
}

// loseResponses lets the requests for an operation run, and fails them as a node's death does.
func (b browser) loseResponses(operation string) {
	b.t.Helper()
	b.eval(fmt.Sprintf(`(real => window.fetch = async (url, options) => {
		const response = await real(url, options)
		if (url.endsWith(%q)) throw new TypeError("Failed to fetch")
		return response
	})(fetch), ""`, "/"+operation))
}

func TestACallThatIsCutOffMayHaveRunInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	b, m := startBrowser(t), start(t, 1, "")[0]
	b.do(chromedp.Navigate(m.url + "#/object/Counter/c"))
	b.await("[name=method]", "Increment")
	b.choose("[name=method]", "Increment")
	b.loseResponses("call")
	b.do(chromedp.SendKeys(".argument input", "21\r"))
	b.staysTrue(shows(".call .note.bad", "does not answer. It may have run"),
		shows(".storage", "21"))
	b.do(chromedp.Click(".call .main"))
	b.staysTrue(shows(".call .result", "42"), "!"+shows(".call", "may have run"))
}

// The tab stays hidden for longer than a node keeps the events of a tail that nobody reads.
func TestANewTailMissesNothingInAHiddenTabInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	b, m := startBrowser(t), start(t, 1, "")[0]
	b.do(chromedp.Navigate(m.url))
	b.eval(stubs)
	b.eval(`location.hash = "#/tail"`)
	b.await(".events .bar", "Nothing has happened yet")
	b.eval(`hide(true), window.hiddenAt = Date.now(), ""`)

	for _, c := range []struct{ key, after string }{{"early", "1500"}, {"late", "13000"}} {
		b.until("Date.now() - hiddenAt > " + c.after)
		err := m.Client().Object("Counter", c.key).Call(t.Context(), "Get", nil, nil)
		if err != nil {
			t.Fatal(err)
		}
	}
	b.eval(`hide(false), ""`)
	b.await(".events .list", "Counter/early", "Counter/late")
	b.want(`document.querySelectorAll(".row").length`, "2")
}
