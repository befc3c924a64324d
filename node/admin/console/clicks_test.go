//go:build slow

package console_test

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// until waits until an expression is true.
func (b browser) until(expression string) {
	b.t.Helper()
	for began := time.Now(); b.eval("String(!!("+expression+"))") != "true"; {
		if time.Since(began) > time.Minute {
			b.t.Fatalf("%s stays false; the page shows %q", expression,
				b.eval("document.body.innerText"))
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// clickSlowly presses the mouse button on an element for a while. It returns the text of the row
// or control that was pressed, which may have moved since it was looked for.
func (b browser) clickSlowly(selector string, press time.Duration) string {
	b.t.Helper()
	b.until(fmt.Sprintf("document.querySelector(%q)", selector))
	var x, y float64
	if _, err := fmt.Sscan(b.eval(fmt.Sprintf(`{
		addEventListener("pointerdown", e => window.pressed =
			e.target.closest(".row, tr, summary, button").textContent, {once: true})
		const e = document.querySelector(%q)
		e.scrollIntoView({block: "nearest"})
		const box = e.getBoundingClientRect();
		(box.x + box.width / 2) + " " + (box.y + box.height / 2)
	}`, selector)), &x, &y); err != nil {
		b.t.Fatal(err)
	}

	left := []chromedp.MouseOption{chromedp.ButtonLeft, chromedp.ClickCount(1)}
	b.do(chromedp.MouseEvent(chromedp.MousePressed, x, y, left...), chromedp.Sleep(press),
		chromedp.MouseEvent(chromedp.MouseReleased, x, y, left...))
	return b.eval("pressed")
}

// keepCalling starts 50 calls a second until the test ends.
func keepCalling(t *testing.T, call func(ctx context.Context, n int)) {
	var calls sync.WaitGroup
	t.Cleanup(calls.Wait)
	calls.Go(func() {
		tick := time.Tick(time.Second / 50)
		for n := 0; t.Context().Err() == nil; n++ {
			<-tick
			calls.Go(func() { call(t.Context(), n) })
		}
	})
}

func TestSlowClicksOpenTheTailsRowsUnderTrafficInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	b, m := startBrowser(t), start(t, 1, "")[0]
	b.do(chromedp.Navigate(m.url + "#/tail"))
	keepCalling(t, func(ctx context.Context, n int) {
		_ = m.Client().Object("Counter", fmt.Sprintf("n%d.", n)).Call(ctx, "Get", nil, nil)
	})
	b.await(".events .bar", "events/s")

	opened := 0
	for i := range 20 {
		b.await(".events .bar button", "Pause")
		press := time.Duration(100+50*i) * time.Millisecond // up to the time between two redraws
		row := b.clickSlowly(".row:nth-child(5)", press)
		if b.eval(fmt.Sprintf(`String(%s.includes(
			document.querySelector(".detail:not([hidden]) a")?.textContent))`,
			strconv.Quote(row))) == "true" {
			opened++
			b.do(chromedp.Click(".events .bar button"))
		}
	}
	if opened != 20 {
		t.Errorf("%d of 20 clicks opened their row", opened)
	}
}

// Each page gets responses that differ every time, in rows that move.
func TestRefreshesLeaveTheUsersWorkAloneInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	all, m := startBrowser(t), start(t, 1, "")[0]
	if err := m.Client().Object("Shelf", "s").Call(t.Context(), "Add", "title", nil); err != nil {
		t.Fatal(err)
	}
	const failing = `answers.failing = () => Response.json({objects: ['n' + ++n, 'same'].map(key =>
		({object: 'Lot/' + key, errors: n, gravest: {at: 0, method: 'M', outcome: 'panic',
			error: 'e'}}))})`
	for name, c := range map[string]struct{ stub, hash, control string }{
		"nodes": {`answers.status = () => Response.json({shards: 99, replicas: 1, cluster: 'c',
			nodes: [{id: 'a', addr: 'same', state: 'up', owned: ++n, http: '127.0.0.1:1'}]})`,
			"#/", `.nodes a[href*=":1/"]`},
		"failing objects": {failing, "#/?", `.failing a[href$=same]`},
		"recent errors":   {failing, "#/objects/Lot", `.recent a[href$=same]`},
		"objects": {`answers.objects = () => Response.json({objects: [{key: 'same'}]})
			answers.summaries = () => Response.json({summaries: {'Lot/same': {bytes: ++n}}})`,
			"#/objects/Lot", ".list a"},
		"storage": {`answers.tail = (_, o) => new Response(new ReadableStream({start(c) {
				setInterval(() => c.enqueue(new TextEncoder().encode('data: ' + JSON.stringify(
					{at: new Date(), key: '', kind: 'call', error: null}) + '\n\n')), 100)
			}}))
			answers.storage = () => Response.json({storage: [{key: 'n' + ++n, value: n},
				{key: 'same', value: 'long '.repeat(20)}]})`,
			"#/object/Shelf/s", ".storage button"},
		"queue": {`answers.storage = (_, o) => Response.json({storage: o.body.includes('"t/"') ?
			[++n, 0].map(n => ({key: 't/' + n, value: {sent: n, due: 0, size: n}})) : []})`,
			"#/store/RingfenceQueue/q", "tr:last-child .content button"},
	} {
		t.Run(name, func(t *testing.T) {
			b := browser{t, all.ctx}
			b.do(chromedp.Navigate("about:blank"), chromedp.Navigate(m.url+"#/tokens"))
			b.eval(stubs)
			b.eval(fmt.Sprintf("window.n = 0\n%s\nlocation.hash = %q", c.stub, c.hash))
			b.until(fmt.Sprintf("window.control = document.querySelector(%q)", c.control))
			b.eval(`control.focus()
				getSelection().selectAllChildren(control.firstElementChild ?? control)
				window.selected = String(getSelection()), window.before = n, ""`)
			b.until("n > before + 1")
			b.want("document.activeElement === control", "true")
			b.want("String(getSelection()) === selected", "true")
		})
	}
}

func TestNothingMovesDuringAClickInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	b, m := startBrowser(t), start(t, 1, "")[0]
	b.do(chromedp.Navigate(m.url + "#/tokens"))
	b.eval(stubs)
	// The press releases a response that would push the pressed link down.
	b.eval(`const list = keys => Response.json({objects: keys.map(key => ({object: 'Lot/' + key,
			errors: 1, gravest: {at: 0, method: 'M', outcome: 'panic', error: 'e'}}))})
		answers.failing = () => (answers.failing = () => new Promise(done => {
			see('asked')
			addEventListener('pointerdown', () => done(list(['new', 'pressed'])))
		}), list(['pressed']))
		location.hash = '#/'`)
	b.await("#seen", "asked")
	b.await(".servers", "free of")
	b.await("main", "Checked")
	b.clickSlowly(".failing a", 200*time.Millisecond)
	b.await("h1", "Lot / pressed")
}
