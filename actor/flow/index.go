package flow

import (
	"context"

	"github.com/ringfence/ringfence/actor/internal/run/driver"
	"github.com/ringfence/ringfence/actor/internal/run/journal"
)

// updateEntry adds the entry to the batch that replaces r.head with head. While a pass goes from
// step to step, the stored entry follows only the state, and Find derives the rest. Two more
// records with each step would be a quarter of what a run writes.
func (r *run) updateEntry(ctx context.Context, head journal.Run) error {
	if head.State == "" || driver.MakeEntry(head) == driver.MakeEntry(r.head) ||
		head.State == r.head.State && r.passing {
		return nil
	}
	return driver.StoreEntry(ctx, r.s, head)
}
