//go:build !windows

package bucket

import "os"

// openForSync opens a directory so that it can be synced.
func openForSync(dir string) (*os.File, error) { return os.Open(dir) }
