//go:build slow

package workerstest

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
)

// TestWorkflowOfTheManual runs the example of workflows.md. Its node is killed while the payment
// provider holds back the answer to a charge, so the step runs twice, under one key.
func TestWorkflowOfTheManual(t *testing.T) {
	t.Parallel()
	example := regexp.MustCompile("(?s)```jsonc\n(.*?)```.*?```js\n(.*?)```").
		FindStringSubmatch(pagetest.FindPart(t, pagetest.Read(t, manual+"workflows.md"), "example"))
	if example == nil {
		t.Fatal("the page lacks the binding or the code")
	}
	var mu sync.Mutex
	var keys []string
	listKeys := func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(keys)
	}
	payments := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		cents, _ := io.ReadAll(r.Body)
		mu.Lock()
		keys = append(keys, r.Header.Get("Idempotency-Key"))
		isFirst := len(keys) == 1
		mu.Unlock()
		if isFirst {
			<-r.Context().Done()
		}
		fmt.Fprintf(w, "paid %s", cents)
	}))
	t.Cleanup(payments.Close)
	dir := t.TempDir()
	save(t, dir, files{"index.js": example[2], "wrangler.jsonc": fmt.Sprintf(`{"name": "shop",
		"main": "index.js", "compatibility_date": "2026-10-01", "vars": {"PAYMENTS": %q}, %s}`,
		payments.URL, example[1])})
	const waiting = `{"status":"waiting","output":null}`

	d := startDev(t, dir)
	d.get("/17/buy")
	d.until("the first charge", func() bool { return len(listKeys()) == 1 })
	d.Kill(t)

	d = startDev(t, dir, "--replay")
	d.comesTo("/17", waiting)
	out, err := program(t, dir, "runs", "checkout", "--server", d.server).CombinedOutput()
	if err != nil || !regexp.MustCompile(`17 +running +packed`).Match(out) {
		t.Errorf("runs: %v\n%s", err, out)
	}
	d.get("/17/pack")
	d.comesTo("/17", `{"status":"complete","output":{"receipt":"paid 4200","parcel":"P7"}}`)

	d.get("/18/buy")
	d.comesTo("/18", waiting)
	out, err = program(t, dir, "runs", "cancel", "checkout/18", "--yes", "--server", d.server).
		CombinedOutput()
	if err != nil {
		t.Fatalf("runs cancel: %v\n%s", err, out)
	}
	d.comesTo("/18", `{"status":"terminated","output":null}`)
	if got := strings.Join(listKeys(), " "); got != "17/charge 17/charge 18/charge 18/refund" {
		t.Errorf("the provider got the keys %s", got)
	}
}
