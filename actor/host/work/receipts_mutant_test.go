//go:build mutant

package work

import "testing"

func TestRulesOfReceiptsSeeMutants(t *testing.T) {
	Mutant.SweepsNewReceipts = true
	defer func() { Mutant.SweepsNewReceipts = false }()
	if keepsNewReceipts() {
		t.Error("SweepsNewReceipts: not noticed")
	}
}
