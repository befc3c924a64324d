//go:build !mutant

package cause

func mutIgnoresDue() bool       { return false }
func mutCountsPages() bool      { return false }
func mutNeverChanges() bool     { return false }
func mutDeclaredInherits() bool { return false }
