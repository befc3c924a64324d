//go:build !mutant

package replica

func mutFilterMissesNewKeys() bool { return false }
func mutFilterDoesNotWait() bool   { return false }
func mutKeepsWithoutLimit() bool   { return false }
func mutCopiesRefused() bool       { return false }
