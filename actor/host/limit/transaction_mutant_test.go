//go:build mutant

package limit

import "testing"

func TestRulesOfTransactionsSeeMutants(t *testing.T) {
	Mutant.DropsCursor, Mutant.NoRoomAfterSync = true, true
	defer func() { Mutant.DropsCursor, Mutant.NoRoomAfterSync = false, false }()
	if cursor, pages := keepsCursor(), fitsPages(); cursor || pages {
		t.Errorf("not noticed: DropsCursor %t, NoRoomAfterSync %t", cursor, pages)
	}
}
