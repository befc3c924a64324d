//go:build !mutant

package tenure

// Mutants weaken the output gate on purpose, to show that the simulation notices. They exist only
// under the build tag "mutant" (mutant_on.go). Here they are constants, which the compiler removes.

func mutReplyAtPropose() bool     { return false }
func mutMemoryReadsNotHeld() bool { return false }
func mutNoConfirm() bool          { return false }
func mutJoinEarlierRound() bool   { return false }
func mutStaleRelease() bool       { return false }
func mutRefusesAwaited() bool     { return false }
func mutReadNotHeld() bool        { return false }
func mutReadUnproved() bool       { return false }
