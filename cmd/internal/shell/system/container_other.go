//go:build !linux

package system

import "context"

// EnsureTempDir does nothing on this system.
func EnsureTempDir() {}

// ReapOrphans does nothing on this system.
func ReapOrphans(context.Context) {}
