//go:build !mutant

package backup

// Mutants weaken a rule on purpose, to prove that the tests notice. They exist only with the build
// tag "mutant" (mutant_on.go). Here they are constants, which the compiler removes.

func mutGapIgnored() bool  { return false }
func mutBaseEarly() bool   { return false }
func mutOldPage() bool     { return false }
func mutChainByName() bool { return false }
func mutLogByAge() bool    { return false }
func mutLastBase() bool    { return false }
func mutOneChain() bool    { return false }
func mutOneLook() bool     { return false }
func mutEmptyIsNew() bool  { return false }
func mutNoDailyBase() bool { return false }
func mutOneClock() bool    { return false }

func mutStoredByName() bool { return false }

func mutTimesAscend() bool { return false }
func mutSkipByBytes() bool { return false }
func mutAnyCluster() bool  { return false }

func mutKeyIsDamage() bool { return false }

func mutCopyAnywhere() bool { return false }
