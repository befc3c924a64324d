//go:build slow

package console_test

import (
	"crypto/rand"
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// An operator adds a node, and watches the rebalancing until it ends.
func TestRebalancingInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	b := startBrowser(t)
	m := start(t, 1, "", func(c *node.Config) { c.SnapshotRate, c.Timing = 1<<20, "slow" })[0]
	value := make([]byte, 128<<10)
	for i := range 80 {
		rand.Read(value)
		entry := map[string]any{"key": "k", "value": value}
		if err := m.Client().Object("Map", fmt.Sprint(i)).Call(t.Context(), "Put", entry,
			nil); err != nil {
			t.Fatal(err)
		}
	}
	b.do(chromedp.Navigate(m.url+"#/classes"), chromedp.Click(`a[data-page=""]`))
	b.await(".cluster:not(:has(.rebalancing))", "8 shards")
	start(t, 1, "", func(c *node.Config) {
		c.Join, c.BootstrapExpect, c.Timing = []string{m.cfg.Gossip}, 0, "slow"
	})
	b.await(".rebalancing", "Rebalancing", "replicas", "hand-overs", "about")
	b.pictures("rebalancing")
	b.await(".cluster:not(:has(.rebalancing))", "8 shards")
}
