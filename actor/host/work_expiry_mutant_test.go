//go:build mutant

package host

import "testing"

func TestRulesOfLifetimeSeeMutants(t *testing.T) {
	Mutant.TrustsClock, Mutant.StartOwnsAll = true, true
	defer func() { Mutant.TrustsClock, Mutant.StartOwnsAll = false, false }()
	if checkExpiryWithAFarClock(t) == nil {
		t.Error("TrustsClock: not noticed")
	}
	if !importsOverAutostart(t, addToProbe, leaveAlone) {
		t.Error("StartOwnsAll: not noticed")
	}
}
