//go:build !mutant

package js

func mutNoTenureRead() bool { return false }
