//go:build slow

package console_test

import (
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// stubs lets a test answer in the node's place, by a function in `answers`. The page's element
// #seen collects what the test passes to `see`.
const stubs = `
	window.answers = {}
	const real = fetch, seen = document.body.appendChild(document.createElement('p'))
	seen.id = 'seen'
	window.see = words => seen.append(words + ';')
	window.fetch = async (url, o) => (answers[url.match(/admin.(\w+)/)[1]] ?? real)(url, o)
	window.stream = (text, signal) => new Response(new ReadableStream({start(c) {
		c.enqueue(new TextEncoder().encode(text))
		signal.onabort = () => { see('ended'); c.error(signal.reason) }
	}}))
	window.hide = value => {
		Object.defineProperty(document, 'hidden', {value, configurable: true})
		document.dispatchEvent(new Event('visibilitychange'))
	}
	''`

func TestPagesInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	all := startBrowser(t)
	url := start(t, 1, "")[0].url
	run := func(name string, f func(b browser)) {
		t.Run(name, func(t *testing.T) {
			b := browser{t, all.ctx}
			b.do(chromedp.Navigate("about:blank"), chromedp.Navigate(url))
			b.await(".nodes", "up")
			b.eval(stubs)
			f(b)
		})
	}
	run("missed events", func(b browser) {
		b.eval(`answers.tail = (_, o) => stream('event: missed\ndata: {"node":"n1"}\n\n', o.signal)
			location.hash = '#/tail'`)
		b.await(".events .bar", "events of node n1 may be missing")
	})
	run("hidden tab", func(b browser) {
		b.eval(`answers.tail = (url, o) => {
				see('after ' + o.headers['Last-Event-ID'] + ', replay ' + url.endsWith('=15m'))
				return stream('event: missed\nid: r/n:7:2\ndata: {"events":2}\n\n', o.signal)
			}
			location.hash = '#/tail'`)
		b.await(".events .bar", "2 skipped")
		b.eval(`hide(true), ''`)
		b.await("#seen", "ended")
		b.eval(`hide(false), ''`)
		b.await("#seen", "after r/n:7:2, replay false")
	})
	run("new method", func(b browser) {
		b.eval(`location.hash = '#/object/Counter/c'`)
		b.await("[name=method]", "Increment")
		b.eval(`answers.classes = () =>
				Response.json({classes: [{class: 'Counter', methods: [{method: 'Double'}]}]})
			document.querySelector('[name=method]').dispatchEvent(new Event('focus')), ''`)
		b.await("[name=method]", "Double")
	})
	run("equal problems", func(b browser) {
		b.eval(`const objects = Array.from({length: 15}, (_, i) => 'Lot/<b>' + (i + 1))
			answers.health = () => Response.json({findings: [{cause: 'quarantined', objects,
				problem: 'objects ' + objects.slice(0, 10).join(', ') + ' and 5 more do not run',
				advice: 'wait'}, {cause: 'other', note: true, problem: 'by the way', advice: ''}]})
			answers.failing = () => Response.json({objects: ['Lot/<b>3', 'Lot/other'].map(object =>
				({object, errors: 1, gravest: {at: 0, method: 'M', outcome: 'panic', error: 'e'}}))})
			''`)
		b.await("#health", "1 problem")
		b.await(".notes", "Note: By the way.")
		b.await(".failing tbody tr", "Lot/other")
		if got := b.eval(`(all => all.length + ' ' + new Set(all).size)(
			[...document.querySelectorAll('main a[href*=Lot]')].map(a => a.href))`); got != "16 16" {
			b.t.Errorf("links, and different ones: %s", got)
		}
		b.picture("findings")
	})
	run("what was checked", func(b browser) {
		b.eval(`answers.health = () => Response.json({ok: true, checked: ['shards', 'members']}), ''`)
		b.await("main", "Checked: shards; members.")
	})
	run("object without a summary", func(b browser) {
		b.eval(`answers.objects = () => Response.json({objects: [{key: 'old'}, {key: 'new'}]})
			answers.summaries = () => Response.json({summaries: {'Lot/new': {keys: 1, bytes: 7}}})
			location.hash = '#/objects/Lot'`)
		b.await(".list .row:last-child", "7 bytes")
		if got := b.eval(`document.querySelector('.list .row').textContent`); got != "old" {
			b.t.Errorf("the row without a summary: %q", got)
		}
	})
	run("search in a scrolled list", func(b browser) {
		b.eval(`answers.objects = () => Response.json({objects: Array(200).fill({key: 'k'})})
			location.hash = '#/objects/Counter'`)
		b.await(".list .row", "k")
		b.eval(`document.querySelector('.list').scrollTop = 2000
			answers.objects = () => new Promise(() => requestAnimationFrame(() =>
				see(document.querySelectorAll('.row').length ? 'old rows' : 'no rows')))
			document.querySelector('[name=prefix]').dispatchEvent(new Event('input')), ''`)
		b.await("#seen", "no rows")
	})
}
