//go:build slow

package workerstest

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// cutOff lists the texts and controls that reach beyond the window or are squeezed away. Only the
// results of SQL, code and the lists of classes and files may scroll sideways.
const cutOff = `[...document.querySelectorAll("header *, main, main *, dialog *")].filter(e => {
	if (!e.checkVisibility()) return false
	if (e.closest(".sql .sheet, .tables .sheet, .classes, svg")) return false
	if (e.matches("main")) return e.scrollWidth > e.clientWidth
	const {left, right} = (e.closest(".row > *, .where, .worker-list :is(td, th)") ?? e)
		.getBoundingClientRect()
	return left < 0 || right > innerWidth + 1
}).slice(0, 5).map(e => e.outerHTML.slice(0, 100)).join()`

// PAGE_PICTURES names a directory for a picture of each page.
func TestEveryPageFitsANarrowWindowInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	v := startMarketAsAdmin(t)
	save(t, v.project, files{"price.js": market["price.js"] + " // so that it can roll back"})
	v.does("deploy")
	inSight := func(selector string) {
		v.Until(fmt.Sprintf(`(b => b?.width > 100 && b.top >= 0 && b.bottom <= innerHeight + 1)(
			document.querySelector(%q)?.getBoundingClientRect())`, selector))
	}
	look := func(name string) {
		wide, err := chromedp.Run(v.Ctx, chromedp.Evaluate[string](cutOff))
		check(t, err)
		if wide != "" {
			t.Errorf("%s is cut off: %s", name, wide)
		}
		if dir := os.Getenv("PAGE_PICTURES"); dir != "" {
			height, err := chromedp.Run(v.Ctx, chromedp.Evaluate[int64](
				`Math.min(3000, document.querySelector("main").scrollHeight + 80)`))
			check(t, err)
			v.Until(`(document.querySelector("main").scrollTop = 0, true)`)
			t.Setenv("PAGE_PICTURE", filepath.Join(dir, name+".png"))
			v.Do(chromedp.EmulateViewport(400, height))
			v.Picture("PAGE_PICTURE")
			v.Do(chromedp.EmulateViewport(400, 800))
		}
	}

	v.Do(chromedp.EmulateViewport(400, 800))
	v.eachPage(func(name string) {
		switch name {
		case "tail":
			inSight(".row .message")
			v.click(".row")
			inSight(".detail dd")
		case "kv":
			inSight(".content")
		case "queue", "r2":
			v.click(".content button")
			inSight(".content pre")
		case "object":
			v.click(".sql button")
			v.shows(".sql tbody", "lots")
			v.click(".rewind summary")
		case "worker":
			v.click(".group summary")
		case "run", "runs":
			v.click("[name=restart]")
		case "editor":
			inSight(".preview .result")
		}
		look(name)
	})
	v.retype(".source textarea", "sold out", "gone")
	v.click("#deploy")
	v.shows(".diff ins", "gone")
	look("review")
	v.click("#cancel")
	v.click("#logout")
	v.shows(".login", "Who are you?")
	look("login")
}
