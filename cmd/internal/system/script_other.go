//go:build !linux

package system

// ancestors are unknown on this system.
func ancestors() []ancestor { return nil }
