//go:build slow

package docs

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	chromium "github.com/ringfence/ringfence/actor/examples/browser"
)

// browser is a page of Chromium. An action that fails ends the test.
type browser struct {
	t   *testing.T
	ctx context.Context
}

// startBrowser starts a Chromium for which the names in .test are this machine, and no others
// exist. It skips the test if there is none.
func startBrowser(t *testing.T, more ...chromedp.ExecAllocatorOption) browser {
	t.Helper()
	path, err := exec.LookPath("chromium")
	if err != nil {
		t.Skip("Chromium is not installed: .ci/run nginx installs it")
	}
	opts := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path),
		chromedp.WindowSize(1100, 1000), chromedp.WSURLReadTimeout(5*time.Minute),
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true),
		chromedp.Flag("ignore-certificate-errors", true), chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("host-resolver-rules", "MAP *.test 127.0.0.1, MAP * ~NOTFOUND"))
	if os.Geteuid() == 0 { // as root, Chromium does not start without it
		opts = append(opts, chromedp.NoSandbox)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewExecAllocator(ctx, append(opts, more...)...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	return browser{t, ctx}
}

func (b browser) do(actions ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	if err := chromium.PerformActions(b.ctx, actions...); err != nil {
		b.t.Fatal(err)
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

// run runs the body of an async function with the argument arg, and decodes its result.
func (b browser) run(body string, arg, result any) {
	b.t.Helper()
	got := b.eval(fmt.Sprintf(`window.ended = ""; (async arg => {%s})(%s).then(
		v => ended = JSON.stringify(v ?? null), e => ended = String(e)); ""`,
		body, must(json.Marshal(arg))))
	for ; got == ""; time.Sleep(20 * time.Millisecond) { // b.ctx has a deadline
		got = b.eval("ended")
	}
	if err := json.Unmarshal([]byte(got), &result); err != nil {
		b.t.Fatalf("the script ended with %.500s", got)
	}
}

// await waits until the first element of a selector has a text.
func (b browser) await(selector, text string) {
	b.t.Helper()
	script := fmt.Sprintf("document.querySelector(%q)?.textContent ?? ''", selector)
	await(b.t, func() bool { return strings.Contains(b.eval(script), text) }, func() string {
		return fmt.Sprintf("%s has no %q; the page shows %q", selector, text,
			b.eval("document.body.innerText"))
	})
}

// openShop opens the shop's page, with the module as the variable ringfence.
func (b browser) openShop(addr string) {
	b.t.Helper()
	b.do(chromedp.Navigate(site("shop.test", addr)))
	b.run(`window.ringfence = await import("/objects/v1/ringfence.js")`, nil, nil)
}
