//go:build !mutant

package post

// Mutants break a rule of messages on purpose, to show that the tests notice. They exist
// only under the build tag "mutant" (mutant_on.go). Here the compiler removes them.

func mutKeepsNumber() bool     { return false }
func mutLeavesAtSubmit() bool  { return false }
func mutOvertakes() bool       { return false }
func mutCoversWaiting() bool   { return false }
func mutRetryNotIndexed() bool { return false }

func mutBundlesUnapplied() bool { return false }
func mutBundleSkips() bool      { return false }
func mutSettlesAll() bool       { return false }
func mutSuspectsAll() bool      { return false }
func mutMergeForgets() bool     { return false }
func mutTrustsRetry() bool      { return false }

func mutSparesNothing() bool { return false }
func mutNeverSlow() bool     { return false }
