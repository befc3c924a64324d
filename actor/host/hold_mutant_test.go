//go:build mutant

package host

import (
	"testing"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

func TestRulesOfHoldsSeeMutants(t *testing.T) {
	for _, name := range []string{"host.ForgetsHolds", "host.ShiftsNewExpiry",
		"host.ShiftKeepsHold"} {
		disable := mutants.Enable(t, name)
		if checkShiftOfExpiries(t, 3) == nil {
			t.Errorf("%s: not noticed", name)
		}
		disable()
	}
}
