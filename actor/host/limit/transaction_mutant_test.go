//go:build mutant

package limit

import (
	"testing"

	"github.com/ringfence/ringfence/actor"
)

func TestRulesOfTransactionsSeeMutants(t *testing.T) {
	Mutant.DropsCursor, Mutant.NoRoomAfterSync = true, true
	defer func() { Mutant.DropsCursor, Mutant.NoRoomAfterSync = false, false }()
	if cursor, pages := keepsCursor(), fitsPages(); cursor || pages {
		t.Errorf("not noticed: DropsCursor %t, NoRoomAfterSync %t", cursor, pages)
	}
}

func TestRuleOfFailedCallsSeesMutants(t *testing.T) {
	Mutant.DropsRefund = true
	defer func() { Mutant.DropsRefund = false }()
	if !dropsAfterCall(actor.ErrOverloaded) {
		t.Error("not noticed: DropsRefund")
	}
}
