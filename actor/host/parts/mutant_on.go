//go:build mutant

package parts

// Mutant switches mutants on. Only tests set it, before they start a node.
var Mutant struct {
	FoldsBeforeCommit bool // the batch that stores a part also applies it
}

func mutFoldsBeforeCommit() bool { return Mutant.FoldsBeforeCommit }
