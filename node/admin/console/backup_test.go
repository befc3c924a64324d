//go:build slow

package console_test

import (
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestBackupAgeInBrowser(t *testing.T) {
	slowtest.Step(t, "web")
	t.Parallel()
	b, dir := startBrowser(t), t.TempDir()
	nodes := start(t, 1, "", func(c *node.Config) { c.Backup = dir })
	b.do(chromedp.Navigate(nodes[0].url))
	b.await(".cluster .backup", dir, "the newest restore point is ", " old.")
}
