//go:build mutant

package js

// Mutant switches mutants on. Only tests set it, before they make a Runtime.
var Mutant struct {
	NoTenureRead bool // a new owner runs objects by the table that it happens to have
}

func mutNoTenureRead() bool { return Mutant.NoTenureRead }
