package budget

import (
	"context"

	"github.com/ringfence/ringfence/ring/util/memory"
)

// LimitGarbage keeps Go's garbage out of the isolates' room until ctx ends.
func (b *Budget) LimitGarbage(ctx context.Context) {
	memory.LimitGarbage(ctx, func() int64 {
		b.mu.Lock()
		defer b.mu.Unlock()
		return int64(b.ledger.used[Isolates] + b.ledger.used[matches])
	})
}
