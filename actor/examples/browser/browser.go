package browser

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/web"
)

// Serve runs an application on one node while f runs. Like the up command, it accepts calls from
// this machine.
func Serve(t *testing.T, classes []actor.Class, pages func(*client.Client) http.Handler,
	f func(url string)) {
	t.Helper()
	cfg := node.Config{Data: t.TempDir(), Listen: "127.0.0.1:0"}
	err := node.With(t.Context(), cfg, classes, func(_ context.Context, c *client.Client) error {
		h, err := web.NewHandler(web.Config{Client: c, Pages: pages(c), Loopback: true})
		if err != nil {
			return err
		}
		s := httptest.NewServer(h)
		defer s.Close()
		f(s.URL)
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

// Tab is a browser tab. An action that fails ends the test.
type Tab struct {
	t   *testing.T
	Ctx context.Context
}

// Start starts Chromium. It skips the test if there is none.
func Start(t *testing.T) Tab {
	t.Helper()
	path, err := exec.LookPath("chromium")
	if err != nil {
		t.Skip("Chromium is not installed")
	}
	opts := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path),
		chromedp.WindowSize(800, 1000),
		chromedp.WSURLReadTimeout(5*time.Minute), chromedp.Flag("disable-quic", true),
		chromedp.Flag("disable-component-update", true),
		chromedp.Flag("ignore-certificate-errors", true)) // tests sign their own
	if os.Geteuid() == 0 { // as root, Chromium does not start without it
		opts = append(opts, chromedp.NoSandbox)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewExecAllocator(ctx, opts...)
	t.Cleanup(cancel)
	return Tab{t, ctx}.New()
}

// New opens another tab of the browser.
func (b Tab) New() Tab {
	ctx, cancel := chromedp.NewContext(b.Ctx)
	b.t.Cleanup(cancel)
	return Tab{b.t, ctx}
}

// Do performs user actions in the tab.
func (b Tab) Do(actions ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	if err := PerformActions(b.Ctx, actions...); err != nil {
		b.t.Fatal(err)
	}
}

// elementGone matches Chromium's errors for an element that has left the page. Their code is that
// of most other errors too.
var elementGone = regexp.MustCompile(`node with given id|Node is detached`)

// PerformActions is chromedp.Do, but looks for an element again if the page has redrawn it between
// the query and the action. Without that, a click fails now and then on pages that refresh.
func PerformActions(ctx context.Context, actions ...chromedp.Action[chromedp.Void]) error {
	for _, action := range actions {
		err := chromedp.Do(ctx, action)
		for try := 0; try < 10 && err != nil && elementGone.MatchString(err.Error()); try++ {
			err = chromedp.Do(ctx, action)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Text returns the text of an element.
func (b Tab) Text(selector string) string {
	b.t.Helper()
	s, err := chromedp.Run(b.Ctx, chromedp.Text(selector))
	if err != nil {
		b.t.Fatalf("%s: %v", selector, err)
	}
	return s
}

// untilTime is how long a page may need on a busy machine.
const untilTime = time.Minute

// Value returns the text in a field.
func (b Tab) Value(selector string) string {
	b.t.Helper()
	s, err := chromedp.Run(b.Ctx, chromedp.Value(selector))
	if err != nil {
		b.t.Fatalf("%s: %v", selector, err)
	}
	return s
}

// Until waits until a JavaScript expression is true.
func (b Tab) Until(expression string) {
	b.t.Helper()
	for late := time.Now().Add(untilTime); ; {
		yes, err := chromedp.Run(b.Ctx, chromedp.Evaluate[bool](expression))
		if err != nil {
			b.t.Fatalf("%s: %v", expression, err)
		}
		if yes {
			return
		}
		if time.Now().After(late) {
			b.t.Fatalf("%s: not after %v; the page is %q", expression, untilTime, b.Text("body"))
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// Picture saves a screenshot to the file that the environment variable names, if it is set.
func (b Tab) Picture(variable string) {
	b.t.Helper()
	file := os.Getenv(variable)
	if file == "" {
		return
	}
	png, err := chromedp.Run(b.Ctx, chromedp.CaptureScreenshot())
	if err == nil {
		err = os.WriteFile(file, png, 0o600)
	}
	if err != nil {
		b.t.Error(err)
	}
}
