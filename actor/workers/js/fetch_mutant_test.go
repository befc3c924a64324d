//go:build mutant

package js_test

import (
	"testing"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

func TestMutantsOfFetch(t *testing.T) {
	disable := mutants.Enable(t, "js.FetchAtOnce")
	cut := onCluster(t, ownerIsCutOff)
	sent := countEmailAroundACut(t)
	disable()

	mutants.Enable(t, "js.PullStays")
	moved := onCluster(t, shardMovesUnderAStream)
	t.Logf("FetchAtOnce: %v\nPullStays: %v", cut, moved)
	if cut == nil || sent != 2 || moved == nil {
		t.Error("a mutant was not found")
	}
}

func TestMutantsOfTheLease(t *testing.T) {
	for _, name := range []string{"js.LeavesWithoutLease", "host.CallsWithoutLease"} {
		mutants.CheckFails(t, "TestNothingLeavesAFormerOwner", name)
	}
}
