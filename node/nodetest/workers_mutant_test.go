//go:build mutant

package nodetest_test

import (
	"testing"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

func TestLoneOwnerSeesMutants(t *testing.T) {
	for name, mutant := range map[string]string{
		"a new owner does not ask for the table": "js.NoTenureRead",
		"it is told the table that it has":       "deploy.NoRefresh",
	} {
		disable := mutants.Enable(t, mutant)
		virtual(t, func(t *testing.T) {
			if versionAfterLoneOwner(t) != 1 {
				t.Errorf("%s: not noticed", name)
			}
		})
		disable()
	}
}
