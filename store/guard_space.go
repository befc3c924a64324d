package store

import (
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// errNoRoom fails a compaction before it fills the disk. A compaction can be tried again, whereas a
// failed write to the WAL ends the process.
var errNoRoom = errors.New("cannot compact: the disk has too little room; delete more data, or " +
	"enlarge the disk")

// roomyBytes is the free space below which WALs are not allocated in advance. Each would take more
// than a memtable, however little it holds, and a small disk would seem full.
const roomyBytes = 1 << 30

// hasLess reports whether the disk is known to have less than so many free bytes.
func (g *diskGuard) hasLess(bytes uint64) bool {
	usage, err := g.GetDiskUsage(g.dir)
	return err == nil && usage.TotalBytes > 0 && usage.AvailBytes < bytes
}

// Preallocate implements vfs.File.
func (f logFile) Preallocate(offset, length int64) error {
	if f.g.hasLess(roomyBytes) {
		return nil
	}
	return f.File.Preallocate(offset, length)
}

// compactedFile is a table that a compaction writes.
type compactedFile struct {
	vfs.File
	g         *diskGuard
	unchecked int // bytes since the last look at the disk
}

func (f *compactedFile) Write(b []byte) (int, error) {
	if f.unchecked += len(b); f.unchecked >= spaceStep {
		f.unchecked = 0
		if f.g.hasLess(f.g.space.floor.Load()) {
			return 0, errNoRoom
		}
	}
	return f.File.Write(b)
}
