//go:build !linux

package system

// hasAncestor cannot tell on this system.
func hasAncestor(func(name string, args []string) bool) bool { return false }
