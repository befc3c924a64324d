package sim

import (
	"testing"
	"testing/cryptotest"
	"time"
)

// One of three disks is lost, and the new node is cut off until it is given up. The cluster can
// only heal if that node returns.
func TestGivenUpJoinerReturnsToASmallCluster(t *testing.T) {
	const joiner = 4

	cryptotest.SetGlobalRandom(t, 1)
	cfg := Config{Seed: 1, Virtual: 30 * time.Second,
		Profile: Profile{Nodes: 3, Copies: 3, Only: set(reorder)}}
	w := newWorld(cfg)
	n := w.nodes[2]

	var cutOnceAdmitted func()
	cutOnceAdmitted = func() {
		if n.ring == nil {
			w.after(time.Millisecond, cutOnceAdmitted)
			return
		}
		w.cutOff(n, n)
	}
	w.after(3*time.Second, func() {
		n.crash()
		n.wipe()
		n.start()
		cutOnceAdmitted()
	})
	w.run()
	w.finish()

	if w.broken != nil {
		t.Fatal(w.broken)
	}
	if !w.isGivenUp(joiner) {
		t.Error("the new node was not given up: this test holds nothing")
	}
}
