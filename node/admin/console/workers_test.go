//go:build slow

package console_test

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/ringfence/ringfence/node/admin/console"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// Package cmd/workers tests these pages with real Workers. Here a mock has what would take a day.

type object = map[string]any

const hostile = "<img src=x onerror=\"document.title='owned'\">\u202e</pre>"

var longName = strings.Repeat("long", 63)

// busyDay is the admin API of a cluster with 100 Workers. The first has a day with one incident.
type busyDay struct {
	from    time.Time
	repeats atomic.Int64 // of the second error, which then is the most recent
	refuses atomic.Bool
}

const incident = 200 // the step at which the bad version was deployed

func (d *busyDay) at(step int) time.Time {
	return d.from.Add(time.Duration(step) * 5 * time.Minute)
}

func listNames() []string {
	names := []string{"a-shop", "billing", longName}
	for i := range 97 {
		names = append(names, fmt.Sprint("tenant-", 100+i))
	}
	return names
}

func (d *busyDay) list() object {
	var workers []object
	for i, name := range listNames() {
		good, bad := object{"stable": "3f9a1c0e77b2", "next": "", "percent": 0},
			object{"stable": "3f9a1c0e77b2", "next": "b81d44aa09c5", "percent": 20}
		change := func(kind string, step int, split object) object {
			return object{"kind": kind, "at": d.at(step).UnixMilli(), "by": "admin/ann",
				"split": split}
		}
		w := object{"name": name, "hosts": []string{name + ".test", "shop.test/api/*"}[:i%3],
			"private": true, "secrets": []string{"STRIPE_KEY"}, "split": good, "stores": []object{},
			"code_update_strategy": object{"mode": "immediate"}, "sockets": "close",
			"older_objects": 0, "cut_off": []object{}, "versions": []object{
				{"id": "b81d44aa09c5", "by": "admin/ann", "at": d.at(incident).UnixMilli(),
					"message": "Coupons at the checkout"},
				{"id": "3f9a1c0e77b2", "by": "admin/ci", "at": d.at(60).UnixMilli(), "message": ""}},
			"history": []object{change("rollback", incident+9, good),
				change("deploy", incident, bad), change("deploy", 60, good),
				change("put-secret", -1000*i-1, good)}[min(i, 3):]}
		switch name {
		case "a-shop":
			w["hosts"] = []string{"*", "www.shop.test/*"}
		case "billing":
			w["split"] = bad
		case longName:
			w["secrets"] = []string{hostile, longName}
		}
		workers = append(workers, w)
	}
	return object{"number": 9, "workers": workers, "uncounted": []string{},
		"old_gateways": []string{}, "processes": []object{{"name": "gateway k3j2aa on edge-1",
			"number": 9, "runs": object{"a-shop": workers[0]["split"]}}}}
}

// series has a wave of requests, and errors during the incident.
func (d *busyDay) series(height, width int, fails bool) object {
	figures := func(n, failed int, p50, p99 float64) object {
		return object{"requests": n, "errors": failed, "mean_ms": p50, "p50_ms": p50, "p99_ms": p99}
	}
	steps, all, allFailed := []object{}, 0, 0
	for i := 0; i < 288 && height > 0; i += width {
		n := int(float64(height*width) * (1.3 + math.Sin(float64(i+height)/46) + float64(i*i%7)/40))
		failed, p99 := 0, []float64{50, 50, 100, 50, 25}[i/7%5]
		if fails && i+width > incident && i < incident+9 {
			failed, p99 = 80*(min(i+width, incident+9)-max(i, incident)), 2500
		} else if fails && i%61 == 0 {
			failed = 1
		}
		f := figures(n, failed, []float64{5, 10}[i/50%2], p99)
		f["at"] = d.at(i).UnixMilli()
		steps, all, allFailed = append(steps, f), all+n, allFailed+failed
	}
	return object{"total": figures(all, allFailed, 5, 100), "steps": steps}
}

func (d *busyDay) day(worker string) object {
	width, workers, silent := 1, []object{}, []string{}
	if worker == "" {
		width = 12
	}
	for i, name := range listNames() {
		if worker == "" || worker == name {
			workers = append(workers, object{"worker": name,
				"requests": d.series([]int{900, 0, 3e7, 2, 0, 70}[i%6], width, i == 0),
				"others":   d.series([]int{400, 12, 0, 0, 0, 9}[i%6], width, i == 1)})
		}
	}
	if worker == longName {
		silent = []string{"00000000000000a1"}
	}
	return object{"from": d.from.UnixMilli(), "length_ms": 24 * time.Hour.Milliseconds(),
		"step_ms": width * 300_000, "workers": workers, "silent": silent}
}

func (d *busyDay) errors(worker, search string) object {
	all := []object{}
	add := func(message, stack, class, key string, count int64) {
		if strings.Contains(message, search) {
			at := d.at(incident + 8 - len(all))
			all = append(all, object{"id": message, "worker": worker, "message": message,
				"stack": stack, "count": count, "first": d.at(3), "last": at, "latest": object{
					"at": at, "class": class, "key": key, "kind": "request", "method": "POST",
					"host": "shop.test", "status": 500, "gateway": "edge-1",
					"error": message, "logs": []object{
						{"at": at, "level": "info", "msg": "paying " + key}}}})
		}
	}
	if worker == longName {
		for i := range 200 {
			add(fmt.Sprint(i, hostile, strings.Repeat("x", 2000)), hostile+"\n"+longName, worker,
				hostile+longName, 123456789)
		}
	} else {
		add("TypeError: cannot read property 'percent' of undefined",
			"    at applyCoupon (src/cart.ts:41:18)\n    at fetch (src/index.ts:12:9)", worker,
			"api/checkout", 720)
		add("the payment provider has timed out", "", "Cart", "ann", 5+d.repeats.Load())
	}
	if d.repeats.Load() > 0 && len(all) == 2 {
		all[0], all[1] = all[1], all[0]
	}
	return object{"groups": all, "more": len(all) == 200, "silent": []string{}}
}

func (d *busyDay) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var q struct{ Worker, Search string }
	_ = json.NewDecoder(r.Body).Decode(&q)
	response := object{"nodes": []object{{"id": "00000000000000a1", "addr": "10.0.0.1:7420"}},
		"rows": []object{}, "uncounted": []string{}} // status, health and traffic
	switch name := path.Base(r.URL.Path); {
	case name == "worker-list":
		response = d.list()
	case name == "worker-day":
		response = d.day(q.Worker)
	case name == "worker-requests":
		response = object{"silent": []string{}, "requests": []object{{"at": d.at(incident),
			"version": "b81d44aa09c5", "method": "POST", "host": "shop.test", "status": 500,
			"path": "/" + hostile + longName, "took_ns": 2.5e9}}}
	case name == "errors" && d.refuses.Load():
		w.WriteHeader(http.StatusForbidden)
		response = object{"detail": "only the owners may tail"}
	case name == "errors":
		response = d.errors(q.Worker, q.Search)
	}
	_ = json.NewEncoder(w).Encode(response)
}

func openBusyDay(t *testing.T, width int64) (browser, *busyDay) {
	b := startBrowser(t)
	d := &busyDay{from: time.Now().Truncate(5 * time.Minute).Add(-287 * 5 * time.Minute)}
	mux := http.NewServeMux()
	mux.Handle(console.Path, console.Handler())
	mux.Handle("/v1/admin/", d)
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	b.do(chromedp.EmulateViewport(width, 1000), chromedp.Navigate(s.URL+"/ui/#/workers"))
	b.await(".worker-list tbody tr", "a-shop", "www.shop.test/*, all others", "100 ms")
	return b, d
}

func (b browser) want(script, want string) {
	b.t.Helper()
	if got := b.eval("String(" + script + ")"); got != want {
		b.t.Errorf("%s is %q, want %q", script, got, want)
	}
}

func TestAWorkersDayIsReadByKeysInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	b, d := openBusyDay(t, 1366)
	b.pictures("workers")
	b.want(`[...document.querySelectorAll("tr > :nth-child(n+3)")]
		.filter(e => e.scrollWidth > e.clientWidth).map(e => e.textContent)`, "")
	b.do(chromedp.SendKeys("main input", "WWW.shop"))
	b.await(".workers", "1 of 100 Workers")
	b.do(chromedp.KeyEvent("\t\r"))
	b.await(".legend", "3 deployments", "rolled back to 3f9a1c0e77b2")
	b.await(".errors", "725 errors in 2 groups")
	b.want(`document.querySelector(".marks").getAttribute("d").match(/M\d+/g)`, "M209,M200,M60")

	// From the end of the day back to the incident, which was 7 hours and 3 steps before.
	b.do(chromedp.Focus(".chart:nth-child(2) .plot"),
		chromedp.KeyEvent(kb.End+strings.Repeat(kb.PageDown, 7)+strings.Repeat(kb.ArrowLeft, 3)))
	b.await(".reading", "deployed b81d44aa09c5 at 20 %")
	b.await(".chart:nth-child(3) .figure", "p99 ≤ 2.5 s")
	b.want(`/deployed b81d.*: 80 \(/.test(document.activeElement.ariaValueText)`, "true")
	b.pictures("worker-cursor")
	b.do(chromedp.Click("button[data-kind=others]"))
	b.await(".chart", "Other events")
	b.await(".chart:nth-child(2) figcaption", "Errors 0")
	b.do(chromedp.Click("button[data-kind=requests]"), chromedp.Click(".group summary"))
	b.await(".group .stack", "TypeError", "src/cart.ts:41:18")
	b.pictures("worker")

	// New errors are counted, but do not move what is open.
	d.repeats.Store(10)
	b.await(".group:nth-child(2) .count", "15")
	b.await(".group[open]:first-child", "applyCoupon")
	b.do(chromedp.SendKeys("main input", "timed out"))
	b.await(".errors .found", "15 errors in 1 group")
	b.want(`document.querySelector(".to-tail").hash`,
		"#/tail?object=a-shop&since=1d&search=timed+out")
	b.do(chromedp.Reload())
	b.await(".errors .found", "15 errors in 1 group")

	d.refuses.Store(true)
	b.eval(`location.hash = "#/workers/billing"`)
	b.await(".errors .bad", "only the owners may tail")
	b.await(".chart", "Other events") // it has no requests
	b.await(".versions", "20 %", "Complete the rollout", "Roll back")
	b.eval(`location.hash = "#/workers/__proto__"`)
	b.await(".about", "No Worker of this name")
}

func TestNarrowWorkersInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	b, _ := openBusyDay(t, 380)
	fits := func(name string) {
		t.Helper()
		b.want(`[...document.querySelectorAll("html, main, figcaption")]
			.filter(e => e.scrollWidth > e.clientWidth).map(e => e.tagName)`, "")
		b.want(`document.querySelectorAll("main img").length + document.title.includes("owned")`,
			"0")
		b.want(`document.querySelector("main").textContent.includes("\u202e")`, "false")
		b.pictures("narrow-" + name)
	}
	b.want(`new Set([...document.querySelectorAll("tbody tr")].map(r => r.clientHeight < 40)).size`,
		"1")
	fits("workers")
	for name, worker := range map[string]string{"worker": "a-shop", "hostile": longName} {
		b.do(chromedp.Click("[data-page=workers]"),
			chromedp.Click(fmt.Sprintf(`.worker-list a[href$="/%s"]`, worker)))
		b.await(".reading", "Steps of 5 minutes")
		b.await(".versions", "Coupons")
		fits(name)
		b.do(chromedp.Click(".group summary"))
		b.await(".group[open]", "Ran on")
		if worker == longName {
			b.await(".workers", "The counts of 10.0.0.1:7420 are missing", "only 200", "<img src=x")
			b.do(chromedp.Click(".errors > button"))
			b.await(".group:nth-child(200)", "199<img")
		}
		b.eval(`document.querySelector(".errors").scrollIntoView(), ""`)
		fits(name + "-errors")
	}
}
