//go:build mutant

package tenure

import (
	"os"
	"testing"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

// TestOracleSeesMutants tests the oracle itself, which must catch every way of weakening the gate.
func TestOracleSeesMutants(t *testing.T) {
	for _, name := range []string{"tenure.ReplyAtPropose", "tenure.MemoryReadsNotHeld",
		"tenure.NoConfirm", "tenure.JoinEarlierRound", "tenure.StaleRelease"} {
		disable := mutants.Enable(t, name)
		caught := 0
		for seed := range uint64(100) {
			if history(seed) != "" {
				caught++
			}
		}
		disable()
		if caught == 0 {
			t.Errorf("%s: not noticed in 100 histories", name)
		}
		t.Logf("%s: noticed in %d of 100 histories", name, caught)
	}
}

func TestScriptSeesMutantsOfReads(t *testing.T) {
	text, err := os.ReadFile("testdata/read.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"tenure.ReadNotHeld", "tenure.ReadUnproved"} {
		disable := mutants.Enable(t, name)
		if play(t, string(text)) == string(text) {
			t.Errorf("%s: not noticed", name)
		}
		disable()
	}
}
