package clustertest

import (
	"context"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/cmdtest"
)

// Post increments a counter by a message.
func (r *relay) Post(ctx context.Context, counter string) error {
	return r.s.Send(ctx, actor.ID{Class: "Counter", Key: counter}, "Increment", 1)
}

// TestUpgradeRefusesMessagesBesideAnOldNode: a node of 0.1.0 would never deliver them.
func TestUpgradeRefusesMessagesBesideAnOldNode(t *testing.T) {
	t.Parallel()
	runUpgrades(t, beforeRelease(release020), testUpgradeRefusesMessagesBesideAnOldNode)
}

func testUpgradeRefusesMessagesBesideAnOldNode(t *testing.T, rev string) {
	nodes := cmdtest.StartNodesOf(t, buildRevision(t, rev), 3, "--shards", "6", "--timing", "slow")
	update := func(n *cmdtest.Node) {
		n.Terminate(t)
		n.Binary = ""
		n.Start(t)
		n.WaitServing(t)
	}
	call := func(args ...string) cmdtest.Outcome {
		return cmdtest.Run(t, append([]string{"call", "--server", nodes[0].Listen}, args...)...)
	}
	update(nodes[0])
	update(nodes[1])
	cmdtest.Eventually(t, "Send is refused, and the old member is named", func() bool {
		o := call("Relay/r", "Post", `"c"`)
		if o.Code == 0 {
			t.Fatal("a message was stored beside a node of 0.1.0")
		}
		return strings.Contains(o.Stderr, "cannot use Send: the member at "+nodes[2].Listen)
	})
	update(nodes[2])
	cmdtest.Eventually(t, "Send works", func() bool {
		return call("Relay/r", "Post",
			`"c"`).Code == 0
	})
	cmdtest.Eventually(t, "the message has arrived", func() bool {
		return strings.TrimSpace(call("Counter/c", "Get").Stdout) == "1"
	})
}
