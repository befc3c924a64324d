//go:build !unix

package store

import (
	"io"
	"os"
)

// lockShared only opens the file: on this system it cannot tell whether a node is running.
func lockShared(name string) (io.Closer, error) { return os.Open(name) }
