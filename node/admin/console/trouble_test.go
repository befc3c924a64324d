//go:build slow

package console_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// lot is an object of an auction, which fails in each way that the console tells apart.
type lot struct {
	s  *actor.State
	db *sqlite.DB
}

func newLot(ctx context.Context, s *actor.State) (*lot, error) {
	db, err := sqlite.Open(ctx, s, `CREATE TABLE bid (bidder, amount);
		INSERT INTO bid VALUES ('ann', 120), ('ben', 150), ('ann', 200)`)
	return &lot{s, db}, err
}

func (l *lot) Open(ctx context.Context, title string) error {
	return errors.Join(l.s.Storage().Put(ctx, "lot", map[string]any{"title": title,
		"seller": "margarethe", "reserve": 100,
		"tags": []string{"porcelain", "eighteenth-century"}}),
		l.s.Storage().SetAlarm(ctx, time.Date(2100, 1, 1, 12, 0, 0, 0, time.UTC)))
}

func (l *lot) Bid(ctx context.Context, amount int) error {
	if amount <= 200 {
		return actor.Fail("too-low", "bid more than 200")
	}
	_, err := l.db.Exec(ctx, `INSERT INTO bid VALUES (?, ?)`, actor.Caller(ctx).Name, amount)
	return err
}

func (l *lot) Crash(_ context.Context, why string) error { panic(why) }

func (l *lot) Close(ctx context.Context) error { return l.s.Storage().SetAlarm(ctx, time.Now()) }

func (l *lot) Alarm(context.Context, actor.AlarmInfo) error {
	return errors.New("the bank does not answer")
}

// Hang runs until its caller goes away.
func (l *lot) Hang(ctx context.Context) error {
	<-ctx.Done()
	return nil
}

// odd is a text that a careless page would run, or show in another order.
const (
	odd      = "<img src=x onerror=\"document.title='owned'\">\u202e/花瓶🏺"
	oddShown = `<img src=x onerror="document.title='owned'">\u202e/花瓶🏺`
)

// An operator who knows no key finds the object that crashes, and looks into it.
func TestTroubleInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	b := startBrowser(t)
	nodes := start(t, 3, "")
	b.do(chromedp.EmulateViewport(1280, 720))
	if _, err := chromedp.Call(b.ctx, emulation.SetTimezoneOverride,
		emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Kolkata"}); err != nil {
		t.Fatal(err)
	}
	b.do(chromedp.Navigate(nodes[0].url))
	b.await(".failing", "None in the last hour")
	b.await("#health", "3 of 3 nodes answer")
	b.pictures("healthy")

	ann := actor.WithCaller(t.Context(), actor.Principal{Name: "ann", Role: "user"})
	call := func(key, method string, arg any) {
		_ = nodes[0].Client().Object("Lot", key).Call(ann, method, arg, nil) // many fail
	}
	for _, key := range []string{odd, "chair", "clock", "lamp", "vase"} {
		call(key, "Open", "A blue "+key)
	}
	call(odd, "Crash", odd)
	call("clock", "Close", nil)
	call("vase", "Bid", 200)
	if err := nodes[0].Client().Object("Map", "m").Call(ann, "Put", map[string]int{"a": 1},
		nil); err != nil {
		t.Fatal(err)
	}
	b.await(".failing tbody tr:nth-child(3)", "Lot/vase", "app error", "too-low", "UTC+5:30")
	b.await(".failing tbody tr:nth-child(2)", "Lot/clock", "the bank does not answer")
	b.await(".failing tbody tr", "Lot/"+oddShown, "panic")
	b.isText()
	b.pictures("errors")

	b.do(chromedp.Click(`header [data-page=objects]`))
	b.await(".list .row", oddShown, "8.", " kB", "2100-01-01 17:30:00 UTC+5:30", "panic")
	b.await(".list .row:nth-child(3)", "clock", "failed ", "the bank does not answer")
	b.await(".classes > [href$=Map]", "Map")
	b.await(".classes details", "1 unused", "Queue")
	b.await(".recent", oddShown, "clock", "vase")
	b.isText()
	b.pictures("objects")
	b.eval(`document.querySelector(".recent a").click(), ""`) // at once: the line is made anew
	b.await("h1", "Lot / "+oddShown)
	b.await(".facts", "panic", "UTC+5:30", "not in memory")
	b.await(".storage", `"reserve": 100, `)

	query := func(text string) {
		t.Helper()
		b.eval(fmt.Sprintf(`document.querySelector(".sql textarea").value = %s`, encode(t, text)))
		b.do(chromedp.Click(".sql button"))
	}
	query("DELETE FROM bid")
	b.await(".sql .note.bad", "cannot run the query", "readonly")
	query("WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i FROM c) SELECT count(*) FROM c")
	b.await(".sql .note.bad", "longer than 5s")
	quoted := "'" + strings.ReplaceAll(odd, "'", "''") + "'"
	query("SELECT " + quoted + " AS " + quoted + ", 9007199254740993, count(*) AS bids FROM bid")
	b.await(".sql thead", oddShown, "bids")
	b.await(".sql tbody", oddShown, "9007199254740993", "3")
	b.await(".facts", "not in memory")
	b.isText()
	b.pictures("odd")

	b.eval(`location.hash = "#/object/Lot/vase"`)
	b.await(".storage", "A blue vase")
	b.await("[name=method]", "Bid")
	b.choose("[name=method]", "Bid")
	b.do(chromedp.SendKeys(".argument input", "7\r"))
	b.await(".call .note", "app error", "too-low: bid more than 200 (ran)")
	call("vase", "Bid", 240)
	b.do(chromedp.SendKeys(".sql textarea", "SELECT bidder, max(amount) FROM bid GROUP BY 1"),
		chromedp.Click(".sql button"))
	b.await(".sql", "2 rows in", "240")
	b.await(".events .row", "Bid", "ok")
	b.pictures("object")
	b.choose("[name=method]", "Open")
	if left := b.eval(`document.querySelector(".call .note").textContent`); left != "" {
		t.Errorf("under the form of another method: %q", left)
	}

	b.do(chromedp.Click(`header [data-page=tail]`))
	b.await(".headings", "UTC+5:30", "Caller", "Outcome", "Ran", "In all")
	b.await(".is-own", "app error")
	b.await(".is-crash", "ann", "panic", oddShown)
	ctx, cancel := context.WithCancel(ann)
	ended := make(chan struct{})
	go func() { // again and again: only an event that begins while the tail reads is seen to run
		defer close(ended)
		for ctx.Err() == nil {
			call("chair", "Bid", 300)
			short, cancel := context.WithTimeout(ctx, 3*time.Second)
			_ = nodes[0].Client().Object("Lot", "lamp").Call(short, "Hang", nil, nil)
			cancel()
			call("chair", "Bid", "much")
		}
	}()
	defer func() { cancel(); <-ended }()
	b.await(".is-running", "Hang", "running")
	b.await(".is-system", "Lot/")
	if colours := b.eval(`String(new Set(["running", "own", "system", "crash"].map(sort =>
		getComputedStyle(document.querySelector(".badge." + sort)).color)).size)`); colours != "4" {
		t.Errorf("four sorts of outcomes have %s colours", colours)
	}
	b.isText()
	b.pictures("tail")
}

// An update is no fault, and the page says which nodes it has yet to reach.
func TestUpdateInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	b := startBrowser(t)
	nodes := start(t, 3, "")
	nodes[2].stop()
	nodes[2].run(t, stock.Lock())
	b.do(chromedp.EmulateViewport(1280, 720), chromedp.Navigate(nodes[0].url))
	b.await("#health:not(.bad)", "update in progress")
	b.await(".update", "Lock", "older")
	old := b.eval(`[...document.querySelectorAll(".nodes tr:has(.badge)")]
		.map(row => row.textContent).join("\n")`)
	if !strings.Contains(old, nodes[0].Addr()) || !strings.Contains(old, nodes[1].Addr()) ||
		strings.Contains(old, nodes[2].Addr()) {
		t.Errorf("the nodes with the older program:\n%s", old)
	}
	b.pictures("update")

	nodes[1].stop()
	nodes[2].stop()
	b.await("#health.bad", " do not answer")
	b.await(".problems", "have no owner", "do not answer")
	b.pictures("down")
}

// isText checks that no text of a user has become a part of the page.
func (b browser) isText() {
	b.t.Helper()
	if made := b.eval(`document.querySelectorAll("main img").length + " " +
		document.title.startsWith("owned") + " " +
		document.body.textContent.includes("\u202e")`); made != "0 false false" {
		b.t.Errorf("images, scripts that ran, characters that turn text around: %s", made)
	}
}

// pictures saves the page dark and light, if that is asked for.
func (b browser) pictures(name string) {
	b.t.Helper()
	for _, scheme := range []string{"dark", "light"} {
		b.scheme(scheme)
		b.picture(name + "-" + scheme)
	}
}
