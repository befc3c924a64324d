//go:build slow

package console_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor"
	chromium "github.com/ringfence/ringfence/actor/examples/browser"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring/util/freeport"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// member is a node of the test's cluster.
type member struct {
	*node.Node
	url  string // of its console
	cfg  node.Config
	stop func()
}

// run starts the node, with the tests' classes and more.
func (m *member) run(t testing.TB, more ...actor.Class) {
	t.Helper()
	n, err := node.New(m.cfg, append(more, actor.Define("Lot", newLot),
		actor.Define("Shelf", newShelf), stock.Counter(), stock.Map(), stock.Queue())...)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	m.Node, m.stop = n, sync.OnceFunc(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("node %s: %v", n.Addr(), err)
		}
	})
	t.Cleanup(m.stop)
}

// shelf is an object with an SQL database.
type shelf struct{ db *sqlite.DB }

func newShelf(ctx context.Context, s *actor.State) (*shelf, error) {
	db, err := sqlite.Open(ctx, s, `CREATE TABLE book (title, pages)`, `CREATE TABLE author (name)`)
	return &shelf{db}, err
}

func (s *shelf) Add(ctx context.Context, title string) error {
	_, err := s.db.Exec(ctx, `WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT 60)
		INSERT INTO book SELECT ?, i FROM c`, title)
	return err
}

// start starts nodes that form one cluster, and waits until they serve.
func start(t testing.TB, n int, token string, options ...func(*node.Config)) (all []*member) {
	t.Helper()
	port, err := freeport.Run(3 * n)
	if err != nil {
		t.Fatal(err)
	}
	addr := func(i int) string { return fmt.Sprint("127.0.0.1:", port+i) }
	for i := range n {
		cfg := node.Config{Data: t.TempDir(), Listen: addr(3 * i), Gossip: addr(3*i + 1),
			HTTP: addr(3*i + 2), BootstrapExpect: n, AdminToken: token, Shards: 8,
			Logger: slog.New(slog.DiscardHandler)}
		wiring.ConfigOf(&cfg).Stock = []string{"Map", "Queue"}
		for j := range n {
			if j != i {
				cfg.Join = append(cfg.Join, addr(3*j+1))
			}
		}
		for _, option := range options {
			option(&cfg)
		}
		m := &member{url: "http://" + cfg.HTTP + "/ui/", cfg: cfg}
		m.run(t)
		all = append(all, m)
	}
	for _, m := range all {
		select {
		case <-m.Serving():
		case <-time.After(time.Minute):
			t.Fatal("the cluster does not serve")
		}
	}
	return all
}

// An operator looks at a cluster, calls an object, and sees that a node has gone.
func TestConsoleInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	b := startBrowser(t)
	nodes := start(t, 3, "")
	client := nodes[0].Client()
	b.do(chromedp.Navigate(nodes[0].url))
	b.await("#health", "3 of 3 nodes answer")

	const key = `<img src=x onerror="document.title='owned'">/../%2e`
	hostile := map[string]any{"</script><script>document.title='owned'</script>": "<b>bold</b>",
		"large": json.Number("9007199254740993")}
	if _, err := client.CallJSON(t.Context(), "Map", key, "Put", encode(t, hostile)); err != nil {
		t.Fatal(err)
	}
	b.do(chromedp.Click(`header [data-page=objects]`), chromedp.Click(`.classes [href$=Map]`))
	b.await(".list .row", key)
	b.eval(`document.querySelector(".list .row").click(), ""`) // at once: the list is made anew now and then
	b.await("h1", "Map / "+key)
	b.await(".storage", "</script><script>document.title='owned'</script>", `"<b>bold</b>"`,
		"9007199254740993")
	if made := b.eval(`String(document.querySelectorAll("main img, main script, main b").length)` +
		` + document.title.startsWith("owned")`); made != "0false" {
		t.Errorf("users' text became a part of the page: %s", made)
	}

	// An object that does not exist yet is opened by its key, called by a form, and evicted.
	b.do(chromedp.Click(`header [data-page=objects]`), chromedp.Click(`.classes [href$=Counter]`))
	b.await(".fields label", "Key of Counter")
	b.do(chromedp.SendKeys("[name=prefix]", "new\r"))
	b.await("h1", "Counter / new")
	b.await("[name=method]", "Increment")
	b.choose("[name=method]", "Increment")
	b.do(chromedp.SendKeys(".argument input", "1x"), chromedp.Click(".call .main"))
	b.await(".call .note", "1x is not a valid integer")
	b.do(chromedp.SendKeys(".argument input", "\b2\r"))
	b.await(".call .result", "12")
	b.await(".storage", "12")
	b.await(".events .row", "Increment", "ok")
	var n int
	if err := client.Object("Counter", "new").Call(t.Context(), "Get", nil, &n); err != nil ||
		n != 12 {
		t.Errorf("the counter has %d, %v", n, err)
	}
	b.do(chromedp.Click(".head button"))
	b.await(".page > .note", "was evicted")
	b.await(".facts", "not in memory")

	const title = "<script>document.title='owned'</script>"
	if err := client.Object("Shelf", "s").Call(t.Context(), "Add", title, nil); err != nil {
		t.Fatal(err)
	}
	b.eval(`location.hash = "#/object/Shelf/s"`)
	b.await(".facts", "Database")
	b.await(".tables", "There are no rows")
	b.choose("[aria-label=Table]", "book")
	b.await(".sheet tbody tr", title, "1")
	b.do(chromedp.Click(".sheet + .bar button:last-child"))
	b.await(".sheet tbody tr", title, "51")

	nodes[2].stop()
	b.await("#health", nodes[2].Addr()+" does not answer")
	b.do(chromedp.Click("#health"))
	b.await(".problems", nodes[2].Addr()+" does not answer")
	b.do(chromedp.Click(`header [data-page=tail]`),
		chromedp.SendKeys("[name=object]", "Counter/n*"))
	b.await(".events .bar", "Live")
	// The tail shows events from when it has reached the owner, which may be after it says "Live".
	ctx, cancel := context.WithCancel(t.Context())
	calls := make(chan error, 1)
	go func() {
		var err error
		for err == nil && ctx.Err() == nil {
			err = client.Object("Counter", "new").Call(t.Context(), "Increment", 1, nil)
			time.Sleep(100 * time.Millisecond)
		}
		calls <- err
	}()
	b.await(".events .row", "Counter/new", "Increment")
	cancel()
	if err := <-calls; err != nil {
		t.Error(err)
	}
}

// The token is typed once.
func TestTokenInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	b := startBrowser(t)
	url := start(t, 1, "secret")[0].url
	b.do(chromedp.Navigate(url), chromedp.SendKeys("#token", "wrong\r"))
	b.await(".login", "Wrong token")
	b.do(chromedp.SendKeys("#token", "\b\b\b\b\bsecret\r"))
	b.await(".nodes", "up")
	b.do(chromedp.Reload())
	b.await(".nodes", "up")
	if cookie := b.eval("document.cookie"); cookie != "" {
		t.Errorf("scripts can read the cookie %q", cookie)
	}
	b.do(chromedp.Click("#logout"))
	b.await(".login", "Who are you?")
	b.do(chromedp.Reload())
	b.await(".login", "Who are you?")
}

// The browser takes a name other than localhost for another machine.
func TestLoginAsksBeforeItSendsATokenUnencrypted(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	b := startBrowser(t)
	url := strings.Replace(start(t, 1, "secret")[0].url, "127.0.0.1", "ops.test", 1)
	b.do(chromedp.Navigate(url))
	b.await(".login", "Send it unencrypted")
	b.eval(`String(addEventListener("submit", () => window.submitted = true, true))`)
	b.do(chromedp.SendKeys("#token", "secret\r"))
	if b.eval("String(window.submitted)") != "undefined" {
		t.Error("the page has sent the token unasked")
	}

	b.do(chromedp.Click("#plain"), chromedp.Click(".login button"))
	b.await(".nodes", "up")
}

func encode(t testing.TB, v any) []byte {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// browser is a page of Chromium. An action that fails ends the test.
type browser struct {
	t   testing.TB
	ctx context.Context
}

func (b browser) do(actions ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	if err := chromium.PerformActions(b.ctx, actions...); err != nil {
		b.t.Fatalf("%v; the page shows %q", err, b.eval("document.body.innerText"))
	}
}

func (b browser) eval(script string) string {
	b.t.Helper()
	s, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](script))
	if err != nil {
		b.t.Fatalf("%s: %v", script, err)
	}
	return s
}

// await waits until the first element of a selector has all these texts.
func (b browser) await(selector string, texts ...string) {
	b.t.Helper()
	script := fmt.Sprintf("document.querySelector(%s)?.textContent ?? ''", encode(b.t, selector))
	for began := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		got, missing := b.eval(script), ""
		for _, want := range texts {
			if !strings.Contains(got, want) {
				missing = want
			}
		}
		if missing == "" {
			return
		}
		if time.Since(began) > time.Minute {
			b.t.Fatalf("%s has no %q but %q; the page shows %q", selector, missing, got,
				b.eval("document.body.innerText"))
		}
	}
}

// choose picks an option of a list, whose window a browser without a screen does not show.
func (b browser) choose(selector, option string) {
	b.t.Helper()
	b.eval(fmt.Sprintf(`(s => { s.value = %s; s.dispatchEvent(new Event("change")); return "" })(
		document.querySelector(%s))`, encode(b.t, option), encode(b.t, selector)))
}

// startBrowser starts Chromium. It skips the test if there is none.
func startBrowser(t testing.TB) browser {
	t.Helper()
	path, err := exec.LookPath("chromium")
	if err != nil {
		t.Skip("Chromium is not installed")
	}
	opts := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path),
		chromedp.WindowSize(1100, 1000),
		chromedp.WSURLReadTimeout(5*time.Minute), chromedp.Flag("disable-quic", true),
		chromedp.Flag("disable-component-update", true),
		chromedp.Flag("host-resolver-rules", "MAP *.test 127.0.0.1"))
	if os.Geteuid() == 0 { // as root, Chromium does not start without it
		opts = append(opts, chromedp.NoSandbox)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewExecAllocator(ctx, opts...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	return browser{t, ctx}
}
