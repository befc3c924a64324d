package js_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/jstest"
)

func TestIdleWorkerHasNoIsolate(t *testing.T) {
	withTenants(t, 256, func(w tenants) {
		wantOpen := func(want int) {
			w.t.Helper()
			if got := w.Runtime.Isolates().Open; got != want {
				w.t.Fatalf("%d isolates are open, want %d", got, want)
			}
		}
		home := w.call("a", "where", nil)
		for i := range 6 {
			p := jstest.NewProgram("export default {}")
			p.Worker = fmt.Sprint("preview-", i)
			if _, err := w.Runtime.Load(w.t.Context(), p); err != nil {
				w.t.Fatal(err)
			}
		}
		wantOpen(1 + 4)

		for range 20 {
			time.Sleep(25 * time.Second) // virtual
			wantOpen(1)
			if w.call("a", "where", nil) != home {
				w.t.Fatal("a Worker in use has lost its isolate")
			}
		}

		_ = w.try("a", "abort", nil) // it ends the instance
		time.Sleep(6 * time.Minute)  // virtual
		wantOpen(0)
		w.call("a", "where", nil)
	})
}
