//go:build slow

package console_test

import (
	"flag"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var pictures = flag.String("console.pictures", "", "`directory` for a picture of each page")

// TestNarrowInBrowser opens each page on a phone's screen, light and dark, with a long key and one
// of three nodes dead. No page may scroll sideways.
func TestNarrowInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	b := startBrowser(t)
	nodes, key := start(t, 3, ""), strings.Repeat("long", 30)
	values := encode(t, map[string]string{key: key, "<b>key</b>": "<img src=x>"})
	if _, err := nodes[0].Client().CallJSON(t.Context(), "Map", key, "Put", values); err != nil {
		t.Fatal(err)
	}
	_ = nodes[0].Client().Object("Lot", key).Call(t.Context(), "Open", key, nil)
	_ = nodes[0].Client().Object("Lot", key).Call(t.Context(), "Crash", key, nil)
	nodes[2].stop()
	b.do(chromedp.EmulateViewport(380, 900), chromedp.Navigate(nodes[0].url))
	b.await("#health", "does not answer")
	backgrounds := map[string]bool{}
	for _, scheme := range []string{"light", "dark"} {
		b.scheme(scheme)
		for i, page := range []struct{ hash, selector, text string }{
			{"#/", ".problems", "does not answer"},
			{"#/objects/Map", ".list .row", key},
			{"#/object/Map/" + key, ".storage", key},
			{"#/tail", "main", "Outcome"},
			{"#/objects/Lot", ".list .row", "kB"},
			{"#/object/Lot/" + key, ".sheet tbody tr", "ann"},
		} {
			b.eval("location.hash = " + strconv.Quote(page.hash))
			b.await(page.selector, page.text)
			if wide := b.eval(`[...document.querySelectorAll("html, header, main")]
				.filter(e => e.scrollWidth > 380).map(e => e.tagName).join()`); wide != "" {
				t.Errorf("%s, %s: too wide: %s", page.hash, scheme, wide)
			}
			b.picture(scheme + strconv.Itoa(i))
		}
		backgrounds[b.eval("getComputedStyle(document.body).backgroundColor")] = true
	}
	if len(backgrounds) != 2 {
		t.Errorf("light and dark have the backgrounds %v", backgrounds)
	}
}

func (b browser) scheme(name string) {
	b.t.Helper()
	_, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: name}}})
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b browser) picture(name string) {
	b.t.Helper()
	if *pictures == "" {
		return
	}
	png, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
	if err == nil {
		err = os.WriteFile(filepath.Join(*pictures, name+".png"), png, 0o600)
	}
	if err != nil {
		b.t.Error(err)
	}
}
