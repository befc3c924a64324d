//go:build mutant

package deploy

import "testing"

func TestFollowerSeesMutants(t *testing.T) {
	Mutant.TakesOlder = true
	defer func() { Mutant.TakesOlder = false }()
	if numberAfterLateResponse(t) == 2 {
		t.Error("not noticed")
	}
}
