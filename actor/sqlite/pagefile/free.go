package pagefile

import (
	"encoding/binary"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/seam"
)

// SQLite lists its free pages in a chain of trunk pages, and never reads the pages that these name.
// So while the disk is low, those are removed from the store. Otherwise DELETE and DROP would give
// no space back. It costs a write for each page, which is why a roomy disk keeps them for reuse.

const (
	// firstTrunkAt is where page 1 has the first trunk. The number of free pages follows.
	firstTrunkAt = 32
	// A trunk has the next trunk, the number of its leaves, and the leaves.
	leavesAt  = 8
	maxLeaves = (PageSize - leavesAt) / 4
)

// removeFreePages returns the removal of free pages, if the transaction has freed any. It takes
// them out of the dirty ones. What does not fit into the batch is left to the next such
// transaction.
func (f *File) removeFreePages() (out []actor.Entry, err error) {
	first := f.dirty[1]
	if first == nil || f.head.stage.name != 0 {
		return nil, nil
	}
	next, free := readNumber(first, firstTrunkAt), readNumber(first, firstTrunkAt+4)
	disk := seam.FindDisk(f.Context)
	if free <= readNumber(f.head.count[:], firstTrunkAt+4-countAt) || !disk.IsLow() {
		return nil, nil
	}
	spare := disk.CountSpareRemovals()
	for ; next > 1 && next <= f.pages && free > 0 && len(out) < spare; free-- {
		trunk, changed := f.dirty[next]
		if !changed {
			if trunk, err = f.stored(next); err != nil {
				return nil, err
			}
		}
		if out, err = f.removeLeaves(out, trunk, changed, spare); err != nil {
			return nil, err
		}
		next = readNumber(trunk, 0)
	}
	return out, nil
}

// removeLeaves adds the removal of a trunk's leaves, until out has most entries. It goes backwards.
// So if the first leaf of a trunk that has not changed is gone, the others need no look.
func (f *File) removeLeaves(out []actor.Entry, trunk []byte, changed bool,
	most int) (_ []actor.Entry, err error) {
	count := int(min(readNumber(trunk, 4), maxLeaves))
	n := readNumber(trunk, leavesAt)
	if !changed && count > 0 {
		if left, err := f.removePages(nil, n, n); len(left) == 0 {
			return out, err
		}
	}
	for i := count - 1; i >= 0 && len(out) < most; i-- {
		if n := readNumber(trunk, leavesAt+4*i); n > 1 && n <= f.pages {
			delete(f.dirty, n)
			if out, err = f.removePages(out, n, n); err != nil {
				return nil, err
			}
		}
	}
	return out, nil
}

func readNumber(b []byte, at int) uint32 { return binary.BigEndian.Uint32(b[at:]) }
