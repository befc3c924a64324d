//go:build slow

package console_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/node/admin/value"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestFacetsInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	b, m := startBrowser(t), start(t, 1, "")[0]
	operator := ops.New(m.Client(), []string{m.Addr()}, time.Minute)
	if err := m.Client().Object("Shelf", "s").Call(t.Context(), "Add", "Emma", nil); err != nil {
		t.Fatal(err)
	}
	shelf, err := operator.Pages(t.Context(), ops.PagesRequest{Object: "Shelf/s"})
	if err != nil {
		t.Fatal(err)
	}

	key := func(name string) []ops.Entry {
		return []ops.Entry{{Key: value.Text(name), Value: value.Value{7}}}
	}
	const hostile = "<b>Agent%00a&facet=b"
	room := ops.Exported{Object: "Room/r", Storage: key("of the root"), Facets: []ops.ExportedFacet{
		{Path: ops.FacetPath{hostile}, Storage: key("of the parent")},
		{Path: ops.FacetPath{hostile, "books"}, Storage: key("of the child"), Pages: shelf.Pages}}}
	for i := range ops.InspectDefault {
		path := ops.FacetPath{value.Text(fmt.Sprint("user", 10+i))}
		room.Facets = append(room.Facets, ops.ExportedFacet{Path: path, Storage: key("k")})
	}
	err = operator.Change(t.Context(),
		ops.ChangeRequest{Object: room.Object, Line: encode(t, room)})
	if err != nil {
		t.Fatal(err)
	}

	b.do(chromedp.Navigate(m.url + "#/object/Room/r"))
	b.await(".facets", hostile+" › books", "user27")
	b.await(".storage", "of the root")
	b.want(`document.querySelectorAll(".storage tr, main b").length`, "1")
	b.picture("facets")
	b.do(chromedp.Click(".facets .bar button:last-child"))
	b.await(".facets tbody", "user28", "user29")
	b.do(chromedp.Click(".facets .bar button:first-child"))
	b.await(".facets tbody", hostile)

	b.do(chromedp.Click(".facets tbody tr:nth-child(2) a"))
	b.await("h1", "Room / r › "+hostile+" › books")
	b.await(".storage", "of the child")
	b.await(".tables", "There are no rows")
	b.choose("[aria-label=Table]", "book")
	b.await(".tables tbody tr", "Emma")
	b.do(chromedp.SendKeys(".sql textarea", "SELECT sum(pages) FROM book"),
		chromedp.Click(".sql button"))
	b.await(".sql .sheet", "1830")
	b.picture("facet")
	b.do(chromedp.Reload())
	b.await(".tables tbody tr", "Emma")

	b.do(chromedp.Click("h1 a:last-of-type"))
	b.await(".storage", "of the parent")
	b.await(".facets", "books")
	b.want(`document.querySelector(".sql").hidden`, "true")

	b.eval(`location.hash = "#/object/Room/r?facet=gone"`)
	b.await(".page > .note", "it stores nothing")
}
