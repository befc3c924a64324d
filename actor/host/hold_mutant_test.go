//go:build mutant

package host

import "testing"

func TestRulesOfHoldsSeeMutants(t *testing.T) {
	for name, on := range map[string]*bool{"ForgetsHolds": &Mutant.ForgetsHolds,
		"ShiftsNewExpiry": &Mutant.ShiftsNewExpiry, "ShiftKeepsHold": &Mutant.ShiftKeepsHold} {
		*on = true
		if checkShiftOfExpiries(t, 3) == nil {
			t.Errorf("%s: not noticed", name)
		}
		*on = false
	}
}
