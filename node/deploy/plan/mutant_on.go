//go:build mutant

package plan

// Mutant switches mutants on. Only tests set it, before a run and from one goroutine.
var Mutant struct {
	KeepsPending        bool // a switch does not end the other announcements
	AnnouncesTwice      bool // a late announcement of a complete deployment counts
	ForgetsPending      bool // the files of announced versions are not needed
	SplitsMigrations    bool // a migration may have less than 100 %
	RollsOverMigrations bool // a rollback may cross a migration
	DropsOldest         bool // the oldest version goes even if it runs
	RenamesAnew         bool // a renamed class gets a new name in the cluster
	ReusesNames         bool // the name of a deleted class is given again
	AbandonsObjects     bool // a class with objects may go without a migration
}

func mutKeepsPending() bool        { return Mutant.KeepsPending }
func mutAnnouncesTwice() bool      { return Mutant.AnnouncesTwice }
func mutForgetsPending() bool      { return Mutant.ForgetsPending }
func mutSplitsMigrations() bool    { return Mutant.SplitsMigrations }
func mutRollsOverMigrations() bool { return Mutant.RollsOverMigrations }
func mutDropsOldest() bool         { return Mutant.DropsOldest }
func mutRenamesAnew() bool         { return Mutant.RenamesAnew }
func mutReusesNames() bool         { return Mutant.ReusesNames }
func mutAbandonsObjects() bool     { return Mutant.AbandonsObjects }
