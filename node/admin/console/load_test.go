//go:build slow

package console_test

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

var objects = flag.Int("console.objects", 1000, "how many objects TestConsoleUnderLoad makes")

// TestConsoleUnderLoad logs how soon the console opens, and how much of a processor its page takes,
// while a thousand calls a second run on many objects.
func TestConsoleUnderLoad(t *testing.T) {
	b := startBrowser(t)
	m := start(t, 1, "")[0]
	increment := func(ctx context.Context, i int) error {
		key := fmt.Sprintf("%06d", i%*objects)
		return m.Client().Object("Counter", key).Call(ctx, "Increment", 1, nil)
	}
	const callers = 100
	var wg sync.WaitGroup
	for caller := range callers {
		wg.Go(func() {
			for i := caller; i < *objects; i += callers {
				if err := increment(t.Context(), i); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer wg.Wait()
	defer stop()
	for caller := range callers { // each calls ten times a second
		wg.Go(func() {
			tick := time.NewTicker(100 * time.Millisecond)
			defer tick.Stop()
			for i := caller; ctx.Err() == nil; i += callers {
				_ = increment(ctx, i)
				<-tick.C
			}
		})
	}
	for range 5 {
		b.do(chromedp.Navigate("about:blank"), chromedp.Navigate(m.url))
		b.await(".nodes", "up")
		t.Logf("the nodes are shown %s ms after the page was asked for", b.eval(
			`performance.getEntriesByName(location.origin + "/v1/admin/status")[0].responseEnd.toFixed()`))
	}
	for _, page := range []string{"#/", "#/objects/Counter", "#/object/Counter/000000", "#/tail"} {
		b.eval("location.hash = " + strconv.Quote(page))
		time.Sleep(2 * time.Second)
		const window = 10 * time.Second
		before := renderers(t)
		time.Sleep(window)
		var took time.Duration
		for process, now := range renderers(t) {
			took += now - before[process]
		}
		t.Logf("%s takes %.1f %% of a processor: %s", page, 100*float64(took)/float64(window),
			b.eval(`(document.querySelector(".events .bar span") ??
				document.querySelector("#health")).textContent`))
	}
}

// renderers returns the processor time of each process on this machine that draws Chromium's pages.
func renderers(t *testing.T) map[string]time.Duration {
	t.Helper()
	out := map[string]time.Duration{}
	all, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil || len(all) == 0 {
		t.Skip("this system does not tell the processor time of others")
	}
	for _, name := range all {
		if args, _ := os.ReadFile(name); !bytes.Contains(args, []byte("--type=renderer")) {
			continue
		}
		stat, _ := os.ReadFile(filepath.Join(filepath.Dir(name), "stat"))
		_, rest, _ := strings.Cut(string(stat), ") ")
		if f := strings.Fields(rest); len(f) > 12 {
			for _, ticks := range f[11:13] { // of its own code and of the system
				n, _ := strconv.Atoi(ticks)
				out[name] += time.Duration(n) * 10 * time.Millisecond
			}
		}
	}
	return out
}
