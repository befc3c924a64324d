//go:build !linux

package bucket

import (
	"io/fs"
	"time"
)

// arrivalTime is not known here.
func arrivalTime(fs.FileInfo) time.Time { return time.Time{} }
