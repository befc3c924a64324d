//go:build !mutant

package backup

func mutStopsAlone() bool     { return false }
func mutForgetsMembers() bool { return false }
