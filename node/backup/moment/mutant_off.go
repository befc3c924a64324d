//go:build !mutant

package moment

func mutLateMarkCounts() bool { return false }
