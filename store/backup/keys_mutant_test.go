//go:build mutant

package backup

import (
	"testing"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

func TestMutantsOfKeys(t *testing.T) {
	mutants.Enable(t, "backup.KeyIsDamage")
	if checkMissingKey(t) == nil {
		t.Error("no test notices that a missing key counts as damage")
	}
}
