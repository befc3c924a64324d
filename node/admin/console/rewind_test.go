//go:build slow

package console_test

import (
	"net/url"
	"strconv"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// An operator looks at an object's past under another key, rewinds the object, and undoes that.
func TestRewindInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	b, backup := startBrowser(t), t.TempDir()
	m := start(t, 1, "", func(c *node.Config) { c.Backup = backup })[0]
	const key, other = "<b>a</b>", "<img src=x>"
	counter := m.Client().Object("Counter", key)
	if err := counter.Call(t.Context(), "Increment", 111, nil); err != nil {
		t.Fatal(err)
	}
	moment, err := m.Client().Moment(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := counter.Call(t.Context(), "Increment", 666, nil); err != nil {
		t.Fatal(err)
	}
	visit := func(key string) {
		b.eval("location.hash = " + strconv.Quote("#/object/Counter/"+url.PathEscape(key)))
		b.await("h1", key)
	}
	open := func() {
		visit(key)
		b.await(".storage", "777")
		b.do(chromedp.Click(".rewind summary"))
	}
	find, confirm := chromedp.Click(".rewind .fields button"), chromedp.Click(".rewind .main")
	b.do(chromedp.Navigate(m.url))
	open()
	b.do(chromedp.SendKeys(".rewind [name=at]", "soon"), find)
	b.await(".rewind .note.bad", "cannot rewind", "soon")

	b.do(chromedp.SendKeys(".rewind [name=at]", "\b\b\b\b10d"), find)
	b.until(`/^(?!.*soon)[^\\]+\n[^\\]+$/.test(
		document.querySelector(".rewind .note.bad")?.innerText)`)

	b.do(chromedp.SendKeys(".rewind [name=at]", "\b\b\b"+moment),
		chromedp.SendKeys(".rewind [name=as]", other), find)
	b.await(".rewind .offer", "Fill Counter/"+other, moment)
	b.do(confirm)
	b.await(".rewind .offer", "has what this object had")
	b.do(find)
	b.await(".rewind .offer", "Fill Counter/")
	b.do(confirm)
	b.await(".rewind .note.bad", "Nothing was changed", "not empty")
	visit(other)
	b.await(".storage", "111")

	open()
	b.do(chromedp.SendKeys(".rewind [name=at]", moment+"\r"))
	b.await(".rewind .offer", "Replace all data", moment)
	b.picture("rewind-question")
	b.do(confirm)
	b.await(".rewind .offer", "The object is back at", "The undo is")
	b.await(".storage", "111")
	b.await(".facts", "Rewound")
	b.picture("rewind-done")
	if made := b.eval(`String(document.querySelectorAll("main img, main b").length)`); made != "0" {
		t.Errorf("users' text became %s parts of the page", made)
	}

	b.scheme("dark")
	b.do(chromedp.EmulateViewport(380, 900), chromedp.Click(".rewind .offer button"))
	b.await(".rewind .offer", "Replace all data")
	if wide := b.eval(`String(document.querySelector("main").scrollWidth > 380)`); wide != "false" {
		t.Error("the page is too wide for a phone")
	}
	b.picture("rewind-narrow")
	b.do(confirm)
	b.await(".storage", "777")
}
