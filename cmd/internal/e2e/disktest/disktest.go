package disktest

import (
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// RealDir is a name for a directory below which nodes see the real free space.
const RealDir = "real-disk"

// FakeFreeSpace makes all disks look half empty to the nodes of this process. Call it in TestMain,
// before the test binary acts as the program.
func FakeFreeSpace() { vfs.Default = halfEmpty{vfs.Default} }

type halfEmpty struct{ vfs.FS }

func (fs halfEmpty) GetDiskUsage(path string) (vfs.DiskUsage, error) {
	if strings.Contains(path, RealDir) {
		return fs.FS.GetDiskUsage(path)
	}
	const half = 100 << 30
	return vfs.DiskUsage{AvailBytes: half, UsedBytes: half, TotalBytes: 2 * half}, nil
}
