//go:build slow

package web_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor/examples/browser"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport/web"
)

const addingPage = `<!doctype html><script type="module">
	import { object } from "/v1/ringfence.js"
	const results = []
	for (let n = 1; n <= 10; n++) {
		const counter = object("Counter", "a", { headers: { "X-Call": n } })
		results.push(await counter.Increment(1).catch((e) => e.outcome))
	}
	document.body.textContent = results.join()
</script><body></body>`

// If a connection that was used before ends without a response, Chromium sends the POST again and
// tells nobody.
func TestBrowserRepeatsCallWithoutHarm(t *testing.T) {
	slowtest.Step(t, "web")
	h, err := web.NewHandler(web.Config{Client: nodetest.Start(t, 1, stock.Counter()).Client(),
		Open: true, Pages: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, addingPage)
		})})
	if err != nil {
		t.Fatal(err)
	}
	var mu sync.Mutex
	used, want, repeated := map[string]bool{}, []string{}, 0
	port := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		reused := used[r.RemoteAddr]
		used[r.RemoteAddr] = true
		switch n, _ := strconv.Atoi(r.Header.Get("X-Call")); {
		case n > len(want):
			want = append(want, strconv.Itoa(n))
			if reused {
				h.ServeHTTP(httptest.NewRecorder(), r)
				panic(http.ErrAbortHandler) // the call has run, and the connection breaks
			}
		case n > 0:
			if repeated++; repeated%2 == 0 {
				want[n-1] = "may-have-run"
				w.Header().Set("Content-Type", "application/problem+json")
				w.WriteHeader(http.StatusTooManyRequests)
				_, _ = io.WriteString(w, `{"status":429,"outcome":"did-not-run"}`)
				return
			}
		}
		h.ServeHTTP(w, r)
	}))
	defer port.Close()

	tab := browser.Start(t)
	tab.Do(chromedp.Navigate(port.URL))
	tab.Until(`document.body.textContent.trim() !== ""`)
	got := tab.Text("body")
	mu.Lock()
	defer mu.Unlock()
	if got != strings.Join(want, ",") || repeated < 2 {
		t.Errorf("with %d repetitions the calls have given %s, want %s", repeated, got, want)
	}
}
