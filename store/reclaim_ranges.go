package store

import (
	"context"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
)

// measuredRanges is how many deleted ranges of one table are measured. The others count as alike.
const measuredRanges = 256

// measureDeletedRanges returns about how many bytes the range deletions of a table cover. Pebble's
// own estimate leaves out the values in blob files, so large deleted objects would look tiny.
func measureDeletedRanges(e *Engine, t *pebble.SSTableInfo, hasBlobs bool) uint64 {
	estimate := t.TableStats.RangeDeletionsBytesEstimate
	if !hasBlobs || estimate == 0 {
		return estimate
	}
	f, err := e.fs.Open(describeTable(e, t).path)
	if err != nil { // a compaction has just taken it
		return estimate
	}
	defer f.Close()

	var bytes, count uint64
	err = readTable(pacedFile{f, func(int) error { return nil }}, func(r *sstable.Reader) error {
		ranges, err := r.NewRawRangeDelIter(context.Background(), sstable.NoFragmentTransforms,
			sstable.NoReadEnv)
		if ranges == nil {
			return err
		}
		defer ranges.Close()

		span, err := ranges.First()
		for ; span != nil && err == nil; span, err = ranges.Next() {
			count++
			if count <= measuredRanges {
				size, errSize := dbOf(e).EstimateDiskUsage(span.Start, span.End)
				if errSize != nil {
					return errSize
				}
				bytes += size
			}
		}
		return err
	})
	if err != nil || count == 0 {
		return estimate
	}
	return max(estimate, bytes/min(count, measuredRanges)*count)
}
