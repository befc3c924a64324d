package cmd

import (
	"context"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor"
)

// Post increments a counter by a message.
func (r *relay) Post(ctx context.Context, counter string) error {
	return r.s.Send(ctx, actor.ID{Class: "Counter", Key: counter}, "Increment", 1)
}

// TestUpgradeRefusesMessagesBesideAnOldNode: a node of 0.1.0 would never deliver them.
func TestUpgradeRefusesMessagesBesideAnOldNode(t *testing.T) {
	runUpgrades(t, beforeRelease(release020), testUpgradeRefusesMessagesBesideAnOldNode)
}

func testUpgradeRefusesMessagesBesideAnOldNode(t *testing.T, rev string) {
	nodes := startNodesOf(t, buildRevision(t, rev), 3, "--shards", "6", "--timing", "slow")
	update := func(n *nodeProcess) {
		n.terminate(t)
		n.binary = ""
		n.start(t)
		n.waitServing(t)
	}
	call := func(args ...string) outcome {
		return runProgram(t, append([]string{"call", "--server", nodes[0].listen}, args...)...)
	}
	update(nodes[0])
	update(nodes[1])
	eventually(t, "Send is refused, and the old member is named", func() bool {
		o := call("Relay/r", "Post", `"c"`)
		if o.code == 0 {
			t.Fatal("a message was stored beside a node of 0.1.0")
		}
		return strings.Contains(o.stderr, "cannot use Send: the member at "+nodes[2].listen)
	})
	update(nodes[2])
	eventually(t, "Send works", func() bool { return call("Relay/r", "Post", `"c"`).code == 0 })
	eventually(t, "the message has arrived", func() bool {
		return strings.TrimSpace(call("Counter/c", "Get").stdout) == "1"
	})
}
