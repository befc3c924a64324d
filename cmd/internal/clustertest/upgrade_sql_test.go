package clustertest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/cmdtest"
	"github.com/ringfence/ringfence/node/ops"
)

// TestUpgradeKeepsOldDatabaseForm: a new database is one that 0.1.0 reads, until the last member is
// updated. Then it stays as it is.
func TestUpgradeKeepsOldDatabaseForm(t *testing.T) {
	t.Parallel()
	runUpgrades(t, beforeRelease(release020), testUpgradeKeepsOldDatabaseForm)
}

func testUpgradeKeepsOldDatabaseForm(t *testing.T, rev string) {
	nodes := cmdtest.StartNodesOf(t, buildRevision(t, rev), 3, "--shards", "6", "--timing", "slow")
	update := func(n *cmdtest.Node) {
		n.Terminate(t)
		n.Binary = ""
		n.Start(t)
		n.WaitServing(t)
	}
	form := func(object string) byte {
		t.Helper()
		cmdtest.Eventually(t, object+" is written", func() bool {
			return cmdtest.Run(t, "call", object, "Transfer", "--server", nodes[0].Listen).Code == 0
		})
		o := cmdtest.Run(t, "export", object, "--server", nodes[0].Listen)
		_, pages, _ := strings.Cut(o.Stdout, "\n")
		e, err := ops.DecodeExported([]byte(pages))
		if err != nil {
			t.Fatalf("%v: %+v", err, o)
		}
		return e.Pages[0].Value[0]
	}
	update(nodes[0])
	update(nodes[1])
	if got := form("Books/early"); got != 1 {
		t.Errorf("beside a node of 0.1.0, a new database has the form %d", got)
	}
	update(nodes[2])
	n := 0
	cmdtest.Eventually(t, "new databases have the new form", func() bool {
		n++
		return form(fmt.Sprint("Books/", n)) == 3
	})
	if got := form("Books/early"); got != 1 {
		t.Errorf("an older database has got the form %d", got)
	}
}
