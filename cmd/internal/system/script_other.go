//go:build !linux

package system

// IsInScript cannot tell on this system.
func IsInScript() bool { return false }
