//go:build !cgo || !linux

package malloc

// ReleaseLargeBlocks does nothing without glibc.
func ReleaseLargeBlocks() {}
