//go:build mutant

package limit

import (
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/mutants"
)

func TestRulesOfTransactionsSeeMutants(t *testing.T) {
	mutants.Enable(t, "limit.DropsCursor", "limit.NoRoomAfterSync")
	if cursor, pages := keepsCursor(), fitsPages(); cursor || pages {
		t.Errorf("not noticed: DropsCursor %t, NoRoomAfterSync %t", cursor, pages)
	}
}

func TestRuleOfFailedCallsSeesMutants(t *testing.T) {
	mutants.Enable(t, "limit.DropsRefund")
	if !dropsAfterCall(actor.ErrOverloaded) {
		t.Error("not noticed: DropsRefund")
	}
}
