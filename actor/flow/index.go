package flow

import (
	"context"

	"github.com/ringfence/ringfence/actor/flow/internal/driver"
	"github.com/ringfence/ringfence/actor/flow/internal/journal"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/ring"
)

// updateEntry adds the entry to the batch that replaces r.head with head. While a pass goes from
// step to step, the stored entry follows only the state, and Find derives the rest. Two more
// records with each step would be a quarter of what a run writes.
func (r *run) updateEntry(ctx context.Context, head journal.Run) error {
	if head.State == "" || driver.MakeEntry(head) == driver.MakeEntry(r.head) ||
		head.State == r.head.State && r.passing && r.ownersDeriveEntries() {
		return nil
	}
	return driver.StoreEntry(ctx, r.s, head)
}

// ownersDeriveEntries reports whether every node's Find derives the values of entries. Version
// 0.3.0 shows the stored ones, and holds up its listings while it corrects them.
func (r *run) ownersDeriveEntries() bool {
	cluster, ok := r.host.(seam.Formats)
	return ok && cluster.CheckFormat(ring.Format040) == nil
}
