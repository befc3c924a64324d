//go:build mutant

package nodetest_test

import (
	"testing"

	"github.com/ringfence/ringfence/actor/js"
	"github.com/ringfence/ringfence/node/deploy"
)

func TestLoneOwnerSeesMutants(t *testing.T) {
	for name, mutant := range map[string]*bool{
		"a new owner does not ask for the table": &js.Mutant.NoTenureRead,
		"it is told the table that it has":       &deploy.Mutant.NoRefresh,
	} {
		*mutant = true
		virtual(t, func(t *testing.T) {
			if versionAfterLoneOwner(t) != 1 {
				t.Errorf("%s: not noticed", name)
			}
		})
		*mutant = false
	}
}
