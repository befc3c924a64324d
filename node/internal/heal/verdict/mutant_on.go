//go:build mutant

package verdict

// Mutant weakens one rule. Only tests set a field, from one goroutine.
var Mutant struct {
	Minority bool // one voter's word makes a node count as replaced
}

func mutMinority() bool { return Mutant.Minority }
