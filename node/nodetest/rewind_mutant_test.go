//go:build mutant

package nodetest_test

import (
	"testing"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

func TestRewindsSeeMutants(t *testing.T) {
	for name, mutant := range map[string]string{
		"a new owner ignores the record":  "host.IgnoresClosed",
		"the moment comes before closing": "rewind.UndoBeforeClosing",
	} {
		t.Run(name, func(t *testing.T) {
			mutants.Enable(t, mutant)
			for seed := range uint64(20) {
				var err error
				virtual(t, func(t *testing.T) { err = rewindUnderFaults(t, seed, 3) })
				if err != nil {
					t.Logf("seed %d: %v", seed, err)
					return
				}
			}
			t.Error("not noticed in 20 seeds")
		})
	}
}

func TestUndoOfAClassSeesMutants(t *testing.T) {
	mutants.Enable(t, "rewind.UndoBeforeSettling")
	virtual(t, func(t *testing.T) {
		c, keys := undoRewindOfBusyMemos(t)
		slowest := c.Client().Object("Memo", keys[len(keys)-1])
		if got := mustCall[string](t, slowest, "Get", nil); got != "ab" {
			t.Errorf("not noticed: the undo has %q", got)
		}
	})
}
