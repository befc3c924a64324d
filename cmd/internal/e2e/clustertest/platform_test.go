package clustertest

import (
	"net/http"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// Each process in turn is killed and loses its disk, as soon as the last new one passes /readyz.
// Package nodetest has the other orders and sizes.
func TestPlatformReplacesEveryProcess(t *testing.T) {
	slowtest.Only(t)
	t.Parallel()
	nodes := cmdtest.StartNodes(t, 3, "--timing", "slow", "--shards", "8", "--replace-after", "15s")
	h := newHistory(t, nodes)
	h.waitForMore(t, killCounters, "with the first nodes")

	for _, n := range nodes {
		value := func(flag string) string { return n.Args[slices.Index(n.Args, flag)+1] }
		n.Kill(t)
		if err := os.RemoveAll(value("--data")); err != nil {
			t.Fatal(err)
		}

		n.Start(t)
		cmdtest.EventuallyWithin(t, 3*time.Minute, "the new node is ready", func() bool {
			r, err := http.Get("http://" + value("--http") + "/readyz")
			return err == nil && r.Body.Close() == nil && r.StatusCode == http.StatusOK
		})
	}

	h.waitForMore(t, killCounters, "with only new nodes")
	h.finish(t)
}
