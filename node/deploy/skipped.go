package deploy

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/ops"
)

// skippedLookTime keeps a shard without an owner from holding a command up for a warning.
const skippedLookTime = 5 * time.Second

// DescribeSkipped returns a warning for each binding whose skipped ID, in its Target, is the key of
// a store with data. A binding may have used it, so the user would take the data for lost.
//
// It is no reason to refuse: the data may be that of another project from the same template.
func DescribeSkipped(ctx context.Context, s Sender, skipped []binding.Binding) (all []string) {
	cluster := ops.New(s, []string{""}, skippedLookTime)
	for _, b := range skipped {
		state := "has data"
		has, err := hasData(ctx, cluster, b.Kind, b.Target)
		if err != nil { // a deployer may not list objects, but sees its own Workers
			state = "may have data"
			has = isBound(ctx, s, b)
		}

		if has {
			all = append(all, fmt.Sprintf("the binding %s does not get %s, which %s, because its "+
				"ID is a placeholder; to bind that store, set the ID to %q; to keep the "+
				`binding's own store without this warning, set it to "none"`,
				b.Name, b.Object(), state, binding.KeyPrefix+b.Target))
		}
	}
	return all
}

// isBound reports whether the sender can see a Worker that binds the store of b.
func isBound(ctx context.Context, s Sender, b binding.Binding) bool {
	t, err := ListBindings(ctx, s)
	return err == nil && slices.ContainsFunc(t.ListBound(b.Kind),
		func(o plan.BoundStore) bool { return o.Target == b.Target })
}
