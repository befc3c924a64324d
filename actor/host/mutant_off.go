//go:build !mutant

package host

// Mutants break a rule of the host on purpose, to show that the tests notice. They exist only under
// the build tag "mutant" (mutant_on.go). Here the compiler removes them.

func mutIgnoresVersions() bool { return false }
func mutNoFirstVersion() bool  { return false }
func mutNoClassVersion() bool  { return false }
func mutForgetsUpgrade() bool  { return false }
func mutKeepsVersion() bool    { return false }

func mutNumberedAtSend() bool { return false }
func mutRecordsApart() bool   { return false }
func mutReceiptNotHeld() bool { return false }
func mutLazyExpiry() bool     { return false }
func mutKeepsRecords() bool   { return false }

func mutIgnoresClosed(*ownedShard) bool { return false }
func (*ownedShard) mutCloses()          {}

func mutTrustsClock() bool { return false }

func mutStartOwnsAll() bool { return false }

func mutEndlessBundle() bool { return false }
func mutNeverJoins() bool    { return false }
func mutBlamesCrowd() bool   { return false }

func mutForgetsHolds() bool    { return false }
func mutShiftsNewExpiry() bool { return false }
func mutShiftKeepsHold() bool  { return false }

func mutBundleGoesOn() bool { return false }
