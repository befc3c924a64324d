//go:build !mutant

package plan

// Mutants break a rule of the table on purpose, to show that the tests notice. They exist only
// under the build tag "mutant" (mutant_on.go). Here the compiler removes them.

func mutKeepsPending() bool        { return false }
func mutAnnouncesTwice() bool      { return false }
func mutForgetsPending() bool      { return false }
func mutSplitsMigrations() bool    { return false }
func mutRollsOverMigrations() bool { return false }
func mutDropsOldest() bool         { return false }
func mutRenamesAnew() bool         { return false }
func mutReusesNames() bool         { return false }
func mutAbandonsObjects() bool     { return false }
