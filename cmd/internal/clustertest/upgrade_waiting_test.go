package clustertest

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/ringfence/ringfence/cmd/internal/cmdtest"
	"github.com/ringfence/ringfence/node/ops"
)

// TestUpgradeFinishesWaitingWork lets one version store messages, replies and runs that cannot go
// on. Only nodes of the other version can finish them, and those replace it one by one.
func TestUpgradeFinishesWaitingWork(t *testing.T) {
	runUpgrades(t, sinceRelease(release020), func(t *testing.T, rev string) {
		main := filepath.Join(checkout(t), ".ci", "compat", "depot", "main.go")
		older, newer := buildMain(t, unpackRevision(t, rev), main), buildMain(t, checkout(t), main)
		t.Run("upgrade", func(t *testing.T) { testWaitingWorkFinishes(t, older, newer, true) })
		t.Run("rollback", func(t *testing.T) { testWaitingWorkFinishes(t, newer, older, false) })
	})
}

func testWaitingWorkFinishes(t *testing.T, from, to string, forward bool) {
	t.Setenv("DEPOT_CLOSED", "1")
	nodes := cmdtest.StartNodesOf(t, from, 3, "--shards", "6", "--timing", "slow")
	d := dialDepot(t, nodes)
	d.trace = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
	for _, stop := range []string{"step", "call", "undo", "wait"} {
		for i := range depotObjects {
			d.call("Shipment", fmt.Sprint(stop, i), "Start", stop, nil)
		}
		d.awaitLog(stop, depotObjects, "began []")
		d.call("Shelf", stop, "Clear", nil, nil)
	}
	for i := range depotObjects {
		d.call("Shelf", fmt.Sprint("from", i), "Post", fmt.Sprint("to", i), nil)
		d.awaitLog(fmt.Sprint("to", i), 1, "early")
	}
	readLog := func(shelf string) (log []string) {
		d.call("Shelf", shelf, "Log", nil, &log)
		return log
	}

	t.Setenv("DEPOT_CLOSED", "")
	for k, n := range nodes {
		// In a rollback, shards stay with the newer program as long as it runs.
		if forward && k == len(nodes)-1 {
			awaitDepot(t, "a run and a message finish while both versions run", func() bool {
				for i := range depotObjects {
					if len(readLog(fmt.Sprint("to", i))) > 1 {
						return len(readLog("step")) > 0
					}
				}
				return false
			})
		}
		n.Terminate(t)
		n.Binary = to
		n.Start(t)
		n.WaitServing(t)
		awaitStatus(t, ops.At(d.cl, n.Listen), func(s *ops.Status) bool { return s.Tolerates == 1 })
	}

	for i := range depotObjects {
		for _, name := range []string{"first", "second"} {
			d.call("Shipment", fmt.Sprint("wait", i), "Signal",
				map[string]string{"Name": name, "Value": name}, nil)
		}
		d.awaitLog(fmt.Sprint("to", i), 1, "early", "größe", "last", "no reply")
		d.awaitLog(fmt.Sprint("from", i), 1, "t0 early", "t1 größe", "t2 refused", "t3 last")
	}
	// "old true true": no stored step has run again, and the idempotency key has stayed.
	d.awaitLog("wait", depotObjects, "ended [old true true 3 firstsecond]")
	d.awaitLog("step", depotObjects, "ended [old true true 3 ]")
	d.awaitLog("undo", depotObjects, "undone [old]")
	want := slices.Repeat([]string{"called", "ended [old true true 3 called]"}, depotObjects)
	slices.Sort(want)
	awaitDepot(t, "each Call takes effect once, and its run ends", func() bool {
		return slices.Equal(slices.Sorted(slices.Values(readLog("call"))), want)
	})
}
