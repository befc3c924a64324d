package store

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
)

// Large values are written once, to blob files, and compactions move only references to them. A
// blob file goes when its last value is deleted. One that is partly garbage must be rewritten.
const (
	leastBlobValue = 32 << 10
	// blobDepth is how many blob files may overlap under one table. Beyond that a compaction copies
	// their values, or a scan would keep changing files.
	blobDepth = 100
	// usualBlobGarbage is the share of garbage above which Pebble rewrites blob files by itself.
	// Each byte that it frees then costs three at most. Reclaim frees the rest.
	usualBlobGarbage = 0.25
	tightBlobGarbage = 1.0 / garbageShare
)

// flushCompression compresses only blob files, for which no later compaction would do it.
var flushCompression = func() *sstable.CompressionProfile {
	p := *sstable.SnappyCompression
	p.Name = "SnappyValues"
	p.DataBlocks = sstable.NoCompression.DataBlocks
	p.OtherBlocks = sstable.NoCompression.OtherBlocks
	return &p
}()

// chooseBlobPolicy is called by Pebble, with its lock held, whenever it looks for a compaction. The
// policy has no minimum age: an idle database would never look again when a file has reached it.
func (e *Engine) chooseBlobPolicy() pebble.ValueSeparationPolicy {
	s := &e.space
	p := pebble.ValueSeparationPolicy{Enabled: true, MinimumSize: leastBlobValue,
		MaxBlobReferenceDepth: blobDepth, TargetGarbageRatio: usualBlobGarbage}
	if s.isTight() { // copies need room
		p.MaxBlobReferenceDepth, p.TargetGarbageRatio = math.MaxInt32, tightBlobGarbage
	}
	if s.purge.Load() > 0 {
		p.TargetGarbageRatio = 0
	}
	if e.KnownDamage() != "" { // copy no value: Pebble would pick the damaged file again and again
		p.MaxBlobReferenceDepth, p.TargetGarbageRatio = math.MaxInt32, 1
	}
	return p
}

// purgeBlobs lets Pebble rewrite blob files with any garbage, as many bytes as there are now. It
// does not wait for that. Pebble takes one file at a time, so it needs little room.
func (e *Engine) purgeBlobs(ctx context.Context) error {
	m := dbOf(e).Metrics()
	if m.BlobFiles.ReferencedValueSize >= m.BlobFiles.ValueSize {
		return nil
	}
	e.space.purge.Store(int64(m.BlobFiles.LiveSize))
	return e.flush(ctx) // Pebble looks for compactions only after a flush or a compaction
}

// measureBlobGarbage returns about how many bytes of the blob files no table refers to.
func (e *Engine) measureBlobGarbage() uint64 {
	b := dbOf(e).Metrics().BlobFiles
	if b.ReferencedValueSize >= b.ValueSize {
		return 0
	}
	share := float64(b.ValueSize-b.ReferencedValueSize) / float64(b.ValueSize)
	return uint64(math.Ceil(share * float64(b.LiveSize)))
}

// checkBlobs returns an error if a blob file is missing or has the wrong size. Pebble checks only
// its tables at the start, and panics when it needs such a file. No compaction may have begun.
func (e *Engine) checkBlobs() (err error) {
	pin, err := dbOf(e).NewIter(nil) // Pebble drops whole tables without asking the scheduler
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, pin.Close()) }()

	files, err := e.listBlobFiles()
	for _, f := range files {
		info, err := e.fs.Stat(f.path)
		if err != nil {
			return err
		}
		if uint64(info.Size()) != f.size {
			return fmt.Errorf("%s: %w: %d bytes, not %d", f.path, errBlobSize, info.Size(), f.size)
		}
	}
	return err
}

var errBlobSize = errors.New("the file has the wrong size")
