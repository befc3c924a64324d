//go:build !mutant

package verdict

func mutMinority() bool { return false }
