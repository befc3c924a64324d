//go:build mutant

package work

import (
	"testing"

	"github.com/ringfence/ringfence/ring/util/mutants"
)

func TestRulesOfReceiptsSeeMutants(t *testing.T) {
	mutants.Enable(t, "work.SweepsNewReceipts")
	if keepsNewReceipts() {
		t.Error("SweepsNewReceipts: not noticed")
	}
}
