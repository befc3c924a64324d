//go:build slow

package main

import (
	"flag"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor/examples/browser"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

var pictures = flag.String("site.pictures", "", "save screenshots in this `directory`")

// The widths of the window, in pixels.
const (
	desktop = 1280
	phone   = 380
)

// A visitor reads the built site in Chromium.
type visitor struct {
	browser.Tab
	t     *testing.T
	base  string
	width int64
}

// forEachWidth runs f on a desktop and on a phone. The site stands below a path, as it does on
// GitHub Pages.
func forEachWidth(t *testing.T, f func(visitor)) {
	server := httptest.NewServer(http.StripPrefix("/manual", http.FileServer(http.Dir(builtSite))))
	defer server.Close()

	for _, width := range []int64{desktop, phone} {
		t.Run(fmt.Sprint(width), func(t *testing.T) {
			v := visitor{browser.Start(t), t, server.URL + "/manual/", width}
			v.Do(chromedp.EmulateViewport(width, 900))
			f(v)
		})
	}
}

func htmlPath(file string) string { return strings.TrimSuffix(sitePath(file), ".md") + ".html" }

func (v visitor) open(file string) { v.Do(chromedp.Navigate(v.base + htmlPath(file))) }

func (v visitor) openSearch() {
	v.open(frontPage)
	v.Do(chromedp.Click("#mdbook-search-toggle"))
	// mdBook loads the index now, and ignores keys until it has it.
	v.Until(`window.search?.index !== undefined && !document.querySelector(".searching")`)
}

func evaluate[T any](v visitor, expression string) T {
	v.t.Helper()
	result, err := chromedp.Run(v.Ctx, chromedp.Evaluate[T](expression))
	if err != nil {
		v.t.Fatalf("%s: %v", expression, err)
	}
	return result
}

// look checks that the page fits the window and has loaded nothing from another host.
func (v visitor) look(name string) {
	v.t.Helper()
	excess := evaluate[int](v, `Math.max(...Array.from(
		document.querySelectorAll("html, body, .content, main"),
		e => e.scrollWidth - e.clientWidth))`)
	if excess > 0 {
		v.t.Errorf("%s scrolls sideways by %d pixels", name, excess)
	}

	foreign := evaluate[[]string](v, `performance.getEntriesByType("resource").map(r => r.name)
		.filter(url => new URL(url).origin !== location.origin)`)
	if len(foreign) > 0 {
		v.t.Errorf("%s loads %q", name, foreign)
	}

	if *pictures == "" {
		return
	}
	png, err := chromedp.Run(v.Ctx, chromedp.CaptureScreenshot())
	if err != nil {
		v.t.Fatal(err)
	}
	file := fmt.Sprintf("%s-%d.png", strings.NewReplacer("/", "-", " ", "-").Replace(name), v.width)
	if err := os.WriteFile(filepath.Join(*pictures, file), png, 0o644); err != nil {
		v.t.Fatal(err)
	}
}

func TestSearchFindsTheRightPage(t *testing.T) {
	slowtest.Step(t, "site")
	forEachWidth(t, func(v visitor) {
		for query, file := range map[string]string{
			"D1":            "cmd/workers/d1.md",
			"rollback":      "cmd/workers/deploy.md",
			"custom domain": "cmd/workers/routes.md",
			"seed peers":    "cmd/README.md",
			"client":        "transport/client/README.md",
			"benchmark":     "bench/README.md",
			"container":     "cmd/docs/containers.md",
			"preview":       "cmd/workers/previews.md",
			"email":         "cmd/workers/email.md",
		} {
			v.openSearch()
			v.Do(chromedp.SendKeys("#mdbook-searchbar", query))
			v.Until(fmt.Sprintf(
				`document.querySelector("#mdbook-searchresults-header").textContent.includes(%q)`,
				"'"+query+"'"))

			first := evaluate[[]string](v, `Array.from(
				document.querySelectorAll("#mdbook-searchresults a"), a => a.pathname).slice(0, 3)`)
			v.t.Logf("%q finds %q", query, first)
			if !slices.Contains(first, "/manual/"+htmlPath(file)) {
				v.t.Errorf("%s is not among the first three results for %q", file, query)
			}
			v.look("search " + query)
		}
	})
}

func TestSearchHasAllPagesButTheAppendix(t *testing.T) {
	slowtest.Step(t, "site")
	m, err := readManual(os.DirFS("../.."))
	if err != nil {
		t.Fatal(err)
	}

	forEachWidth(t, func(v visitor) {
		v.openSearch()
		indexed := evaluate[[]string](v, `window.search.doc_urls.map(url => url.split("#")[0])`)
		for file, p := range m.pages {
			if found := slices.Contains(indexed, htmlPath(file)); found == p.section.isAppendix() {
				v.t.Errorf("%s of the section %q is in the search: %t", file, p.section.title, found)
			}
		}
	})
}

func TestPagesFitTheWindow(t *testing.T) {
	slowtest.Step(t, "site")
	m, err := readManual(os.DirFS("../.."))
	if err != nil {
		t.Fatal(err)
	}

	forEachWidth(t, func(v visitor) {
		// What fits a phone fits a desktop, so two pages stand for all there.
		files := slices.Sorted(maps.Keys(m.pages))
		if v.width == desktop {
			files = []string{frontPage, "cmd/docs/records.md"}
		}

		for _, file := range files {
			v.open(file)
			v.look(file)
		}
	})
}
