//go:build mutant

package deploy

import (
	"testing"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

func TestFollowerSeesMutants(t *testing.T) {
	mutants.Enable(t, "deploy.TakesOlder")
	if numberAfterLateResponse(t) == 2 {
		t.Error("not noticed")
	}
}
