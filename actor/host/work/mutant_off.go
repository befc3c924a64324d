//go:build !mutant

package work

// Mutants break a rule of schedules or expiry on purpose, to show that the tests notice. They exist
// only under the build tag "mutant" (mutant_on.go). Here the compiler removes them.

func mutRunsEarly() bool      { return false }
func mutNextNotIndexed() bool { return false }
func mutKeepsEntries() bool   { return false }

func mutReceiptsGoAtOnce() bool { return false }

func mutSweepsNewReceipts() bool { return false }

func mutForgetsRuns() bool      { return false }
func mutRenewalIgnored() bool   { return false }
func mutDueDropped() bool       { return false }
func mutRunningInherited() bool { return false }
func mutMovedRunsTwice() bool   { return false }
func mutPausesInAutumn() bool   { return false }
func mutTrustsTimes() bool      { return false }
func mutPullsEagerly() bool     { return false }
