package host

import (
	"time"

	"github.com/ringfence/ringfence/ring"
)

// NoteExport tells the R2 buckets of a shard that an export has a view of them. An export reads
// stored data, and so a bucket cannot notice it otherwise. Call it after the view is taken.
func (h *Host) NoteExport(s ring.ShardID) {
	if sh := h.open(s); sh != nil {
		sh.exported.Store(new(time.Now()))
	}
}
