//go:build mutant

package post

// Mutant switches mutants on. Only tests set it, before a run and from one goroutine.
var Mutant struct {
	KeepsNumber     bool // Stamp does not replace a number that it has given
	LeavesAtSubmit  bool // a message leaves before its batch is applied
	Overtakes       bool // a message leaves while the one before it waits for its retry
	CoversWaiting   bool // a delivery says that all earlier numbers are done
	RetryNotIndexed bool // a retry has no entry in the due index
}

func mutKeepsNumber() bool     { return Mutant.KeepsNumber }
func mutLeavesAtSubmit() bool  { return Mutant.LeavesAtSubmit }
func mutOvertakes() bool       { return Mutant.Overtakes }
func mutCoversWaiting() bool   { return Mutant.CoversWaiting }
func mutRetryNotIndexed() bool { return Mutant.RetryNotIndexed }
