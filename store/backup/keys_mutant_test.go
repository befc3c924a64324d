//go:build mutant

package backup

import "testing"

func TestMutantsOfKeys(t *testing.T) {
	mutant.keyIsDamage = true
	defer func() { mutant.keyIsDamage = false }()
	if checkMissingKey(t) == nil {
		t.Error("no test notices that a missing key counts as damage")
	}
}
