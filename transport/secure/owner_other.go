//go:build !unix

package secure

import "os"

// chownLike does nothing: a new file takes its rights from the directory.
func chownLike(*os.File, os.FileInfo) error { return nil }
