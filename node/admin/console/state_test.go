//go:build slow

package console_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// staysTrue checks expressions now, after a reload, and after a visit to another page.
func (b browser) staysTrue(expressions ...string) {
	b.t.Helper()
	check := func() {
		b.t.Helper()
		for _, e := range expressions {
			b.until(e)
		}
	}
	check()
	b.eval(`requestAnimationFrame(() => requestAnimationFrame(() => window.drawn = true)), ""`)
	b.until("window.drawn") // a scroll has ended
	b.do(chromedp.Reload())
	check()
	b.do(chromedp.Click("[data-page=tokens]"))
	b.await("h1", "Tokens")
	b.eval(`history.back(), ""`)
	b.until(`!document.querySelector(".tokens")`)
	check()
}

func shows(selector, text string) string {
	return fmt.Sprintf("document.querySelector(%q)?.innerText.includes(%q)", selector, text)
}

func holds(selector, value string) string {
	return fmt.Sprintf("document.querySelector(%q)?.value === %q", selector, value)
}

func (b browser) scroll(selector string, top int) (isThere string) {
	b.t.Helper()
	box := fmt.Sprintf("document.querySelector(%q)", selector)
	b.until(fmt.Sprintf("%s && (%[1]s.scrollTop = %d, %[1]s.scrollTop === %[2]d)", box, top))
	return fmt.Sprintf("%s?.scrollTop === %d", box, top)
}

type order struct {
	Lines []struct{ Name string }
	Notes map[string]int
	Rush  bool
}

type counter struct{ orders *atomic.Int32 }

func (c *counter) Take(_ context.Context, o order) (string, error) {
	return fmt.Sprint(c.orders.Add(1), o), nil
}

func TestPagesOfObjectsKeepTheirStateInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	backup := t.TempDir()
	m := start(t, 1, "", func(c *node.Config) { c.Backup = backup })[0]
	var orders atomic.Int32
	m.stop()
	m.run(t, actor.Define("Shop", func(context.Context, *actor.State) (*counter, error) {
		return &counter{&orders}, nil
	}))
	<-m.Serving()
	call := func(class, key, method string, argument any) {
		t.Helper()
		err := m.Client().Object(class, key).Call(t.Context(), method, argument, nil)
		if err != nil {
			t.Fatal(err)
		}
	}
	run := func(name, hash string, f func(b browser)) {
		t.Run(name, func(t *testing.T) {
			b := startBrowser(t)
			b.do(chromedp.EmulateViewport(1100, 600), chromedp.Navigate(m.url+hash))
			f(b)
		})
	}

	for i := range 600 {
		call("Counter", fmt.Sprintf("k%03d", i), "Increment", 1)
	}
	run("list", "#/objects/Counter", func(b browser) {
		b.do(chromedp.SendKeys("[name=prefix]", "k"))
		b.await(".fill", "500 objects so far")
		b.until(`location.hash.endsWith("?prefix=k")`)
		b.staysTrue(holds("[name=prefix]", "k"))
		b.staysTrue(b.scroll(".list", 550*26), shows(".list", "k555")) // in the second response
	})

	run("classes", "#/objects/Shop", func(b browser) {
		b.do(chromedp.EmulateViewport(200, 600), chromedp.Reload())
		b.until(`document.querySelector(".classes [aria-current]")?.getBoundingClientRect().right <=
			document.querySelector(".classes")?.getBoundingClientRect().right + 1`)
	})

	values := map[string]string{"other": ""}
	for i := range 150 {
		values[fmt.Sprintf("k%03d", i)] = fmt.Sprintf("%080d", i)
	}
	call("Map", "m", "Put", values)
	run("storage", "#/object/Map/m", func(b browser) {
		b.await(".storage", "k000")
		b.do(chromedp.Click(".stored:has(.storage) + .bar button:last-child"))
		b.await(".storage", "k149")
		b.do(chromedp.Click(".storage button"))
		b.staysTrue(shows(".storage pre", "0100"), b.scroll(".stored:has(.storage)", 300),
			b.scroll("main", 50))
		b.do(chromedp.SendKeys(".head input", "oth"))
		b.staysTrue(holds(".head input", "oth"), `!`+shows(".storage", "k0"),
			shows(".storage", "other"))
	})

	call("Shelf", "s", "Add", "title")
	run("SQL", "#/object/Shelf/s", func(b browser) {
		b.await(".tables", "There are no rows")
		b.choose("[aria-label=Table]", "book")
		b.await(".tables tbody", "title")
		const query = "SELECT random(), 9007199254740993"
		b.do(chromedp.Click(".sheet + .bar button:last-child"),
			chromedp.SendKeys(".sql textarea", query), chromedp.Click(".sql button"))
		b.await(".sql tbody", "9007199254740993")
		b.staysTrue(holds("[aria-label=Table]", "book"), shows(".tables tbody tr", "51"),
			holds(".sql textarea", query), shows(".sql tbody", "9007199254740993"),
			shows(".sql tbody", b.eval(`document.querySelector(".sql td").innerText`)))
		b.do(chromedp.SendKeys(".sql textarea", " FROM FROM "), chromedp.Click(".sql button"))
		b.staysTrue(shows(".sql .note.bad", "syntax error"))
	})

	run("call", "#/object/Shop/new", func(b browser) {
		b.until(shows(".absent:not([hidden])", "does not exist"))
		b.await("[name=method]", "Take")
		b.choose("[name=method]", "Take")
		const lines = ".argument fieldset fieldset:nth-of-type(1)"
		const notes = ".argument fieldset + fieldset"
		b.do(chromedp.Click(lines+" > button"), chromedp.KeyEvent("gone"),
			chromedp.Click(lines+" > button"), chromedp.KeyEvent("tea"),
			chromedp.Click("[aria-label=Remove]"),
			chromedp.Click(notes+" > button"), chromedp.KeyEvent("cups\t2"),
			chromedp.Click(".argument [type=checkbox]"), chromedp.SendKeys("[name=user]", "ann"),
			chromedp.Click(".call .main"))
		b.staysTrue(shows(".call .result", "1 {[{tea}] map[cups:2] true}"),
			holds("[name=user]", "ann"), holds("[name=method]", "Take"),
			`document.querySelector(".absent")?.hidden`)
		b.do(chromedp.Click(".call .main"))
		b.await(".call .result", "2 {[{tea}] map[cups:2] true}")
	})

	run("rewind", "#/object/Counter/k000", func(b browser) {
		moment, err := m.Client().Moment(t.Context())
		if err != nil {
			b.t.Fatal(err)
		}
		b.do(chromedp.Click(".rewind summary"), chromedp.SendKeys("[name=at]", moment+"\r"),
			chromedp.Click(".rewind .main"))
		b.await(".rewind .offer", "The undo is")
		call("Counter", "k000", "Increment", 776)
		b.staysTrue(holds("[name=at]", moment), shows(".rewind .offer", "The undo is"),
			shows(".storage", "777"))
	})

	run("tail", "#/tail", func(b browser) {
		b.do(chromedp.SendKeys("[name=object]", "Counter"),
			chromedp.SendKeys("[name=method]", "Get"), chromedp.SendKeys("[name=search]", "k0"))
		b.choose("[name=outcome]", "ok")
		b.choose("[name=since]", "1h")
		b.staysTrue(holds("[name=object]", "Counter"), holds("[name=method]", "Get"),
			holds("[name=search]", "k0"), holds("[name=outcome]", "ok"),
			holds("[name=since]", "1h"), shows(".events .bar", "Live"))
		// The tail may say "Live" before it has reached the node.
		for b.eval(`String(document.querySelector(".row"))`) == "null" {
			call("Counter", "k099", "Get", nil)
		}
		for i := range 40 {
			call("Counter", fmt.Sprintf("k%03d", i), "Get", nil)
		}
		b.await(".row", "k039")
		b.staysTrue(shows(".row", "k039"), shows(".row:nth-child(2)", "k038"))

		b.do(chromedp.Click(".row:nth-child(2)"))
		call("Counter", "k077", "Get", nil)
		b.staysTrue(shows(".detail", "Counter/k038"), shows(".events .bar", "Resume (1 new)"),
			shows(".events .bar", "Paused"), b.scroll(".list", 200))
		b.do(chromedp.Click(".events .bar button"))
		b.until(shows(".row", "k077") + "&&" + shows(".row:nth-child(2)", "k039"))
	})
}

func TestTheNextLoginSeesNothingOfTheLastInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	b, m := startBrowser(t), start(t, 1, "secret")[0]
	if err := m.Client().Object("Shelf", "s").Call(t.Context(), "Add", "title", nil); err != nil {
		t.Fatal(err)
	}
	b.do(chromedp.Navigate(m.url+"#/object/Shelf/s"), chromedp.SendKeys("#token", "secret\r"),
		chromedp.SendKeys(".sql textarea", "SELECT 4700 + 11"), chromedp.Click(".sql button"))
	b.staysTrue(shows(".sql tbody", "4711"))
	b.want(`(location.href + JSON.stringify(history.state)).includes("secret")`, "false")

	b.do(chromedp.Click("[data-page=tail]"), chromedp.Click("#logout"),
		chromedp.SendKeys("#token", "secret\r"))
	b.await("h1", "Tail")
	b.eval(`history.back(), ""`)
	b.await(".facts", "Database")
	b.want(`/4711|4700/.test(document.body.innerText + JSON.stringify(history.state))`, "false")
}
