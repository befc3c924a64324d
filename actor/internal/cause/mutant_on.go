//go:build mutant

package cause

// Mutant switches mutants on. Only tests set it.
var Mutant struct {
	IgnoresDue       bool // all runs of a cron have one cause
	CountsPages      bool // a schedule for now gets a new cause
	NeverChanges     bool // a schedule for later keeps the cause
	DeclaredInherits bool // a constructor's schedule depends on the event that woke the object
}

func mutIgnoresDue() bool       { return Mutant.IgnoresDue }
func mutCountsPages() bool      { return Mutant.CountsPages }
func mutNeverChanges() bool     { return Mutant.NeverChanges }
func mutDeclaredInherits() bool { return Mutant.DeclaredInherits }
