//go:build mutant

package tenure

import (
	"os"
	"testing"
)

// TestOracleSeesMutants checks the oracle itself: it must notice each way of weakening the gate.
func TestOracleSeesMutants(t *testing.T) {
	for name, flag := range map[string]*bool{
		"reply at propose":      &Mutant.ReplyAtPropose,
		"memory reads not held": &Mutant.MemoryReadsNotHeld, "no confirm": &Mutant.NoConfirm,
		"join older round": &Mutant.JoinEarlierRound, "stale release": &Mutant.StaleRelease,
	} {
		*flag = true
		caught := 0
		for seed := range uint64(100) {
			if history(seed) != "" {
				caught++
			}
		}
		*flag = false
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
	for name, flag := range map[string]*bool{"read not held": &Mutant.ReadNotHeld,
		"read unproved": &Mutant.ReadUnproved} {
		*flag = true
		if play(t, string(text)) == string(text) {
			t.Errorf("%s: not noticed", name)
		}
		*flag = false
	}
}
