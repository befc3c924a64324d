//go:build mutant

package rewind

// Mutant switches mutants on. Only tests set it, before they start a node.
var Mutant struct {
	UndoBeforeClosing bool // the moment for the undo is taken while the object still runs
}

func mutUndoBeforeClosing() bool { return Mutant.UndoBeforeClosing }
