//go:build mutant

package host

import (
	"testing"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

func TestRulesOfLifetimeSeeMutants(t *testing.T) {
	mutants.Enable(t, "host.TrustsClock", "host.StartOwnsAll")
	if checkExpiryWithAFarClock(t) == nil {
		t.Error("TrustsClock: not noticed")
	}
	if !importsOverAutostart(t, addToProbe, leaveAlone) {
		t.Error("StartOwnsAll: not noticed")
	}
}
