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

var objects = flag.Int("console.objects", 1000, "how many objects BenchmarkConsoleUnderLoad makes")

// BenchmarkConsoleUnderLoad measures how soon the console opens, and how much CPU time each of its
// pages takes, while a thousand calls a second run on many objects. Run it with -benchtime 10x.
func BenchmarkConsoleUnderLoad(b *testing.B) {
	tab := startBrowser(b)
	m := start(b, 1, "")[0]
	increment := func(ctx context.Context, i int) error {
		key := fmt.Sprintf("%06d", i%*objects)
		return m.Client().Object("Counter", key).Call(ctx, "Increment", 1, nil)
	}
	const callers = 100
	var wg sync.WaitGroup
	for caller := range callers {
		wg.Go(func() {
			for i := caller; i < *objects; i += callers {
				if err := increment(b.Context(), i); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
	ctx, stop := context.WithCancel(b.Context())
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
	b.Run("open", func(b *testing.B) { measureOpening(b, browser{b, tab.ctx}, m.url) })
	for _, page := range []struct{ name, hash string }{
		{"overview", "#/"}, {"objects", "#/objects/Counter"},
		{"object", "#/object/Counter/000000"}, {"tail", "#/tail"},
	} {
		b.Run(page.name, func(b *testing.B) { measureCPU(b, browser{b, tab.ctx}, m.url+page.hash) })
	}
}

// measureOpening reports the time from the request for the page until it has the cluster's status.
func measureOpening(b *testing.B, tab browser, url string) {
	var total float64
	for b.Loop() {
		tab.do(chromedp.Navigate("about:blank"), chromedp.Navigate(url))
		tab.await(".nodes", "up")
		ms, err := strconv.ParseFloat(tab.eval(`performance.getEntriesByName(
			location.origin + "/v1/admin/status")[0].responseEnd.toString()`), 64)
		if err != nil {
			b.Fatal(err)
		}
		total += ms
	}
	b.ReportMetric(total/float64(b.N), "ms-to-status")
}

// measureCPU reports the share of a core that an open page takes. An iteration lasts one second.
func measureCPU(b *testing.B, tab browser, url string) {
	tab.do(chromedp.Navigate("about:blank"), chromedp.Navigate(url))
	time.Sleep(2 * time.Second) // warm-up
	before := renderers(b)
	for b.Loop() {
		time.Sleep(time.Second)
	}
	var took time.Duration
	for process, now := range renderers(b) {
		took += now - before[process]
	}
	b.ReportMetric(100*float64(took)/float64(b.Elapsed()), "%CPU")
	b.ReportMetric(0, "ns/op")
}

// renderers returns the processor time of each process on this machine that draws Chromium's pages.
func renderers(b *testing.B) map[string]time.Duration {
	b.Helper()
	out := map[string]time.Duration{}
	all, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil || len(all) == 0 {
		b.Skip("this system does not tell the processor time of others")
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
