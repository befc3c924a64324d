//go:build !linux

package bucket

import "errors"

// countUnacknowledged fails here, so callers allow for the send buffer as they do for a proxy.
func countUnacknowledged(uintptr) (int, error) { return 0, errors.ErrUnsupported }
