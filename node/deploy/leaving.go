package deploy

import (
	"cmp"
	"context"
	"fmt"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport"
)

// DescribeLeaving returns a sentence for each binding of w that would leave a store with data if u
// were deployed. w may be nil.
func DescribeLeaving(ctx context.Context, c *ops.Client, w *plan.Worker, u *Upload) (all []string) {
	if w == nil || w.Split.Stable == "" {
		return describeAbandoned(ctx, c, u)
	}
	newest := w.Version(cmp.Or(w.Split.Next, w.Split.Stable))
	for _, b := range binding.ListLeaving(newest.External, u.External) {
		has, err := hasData(ctx, c, b.Kind, b.Target)
		state := "has data"
		if transport.CodeOf(err) == transport.CodeForbidden {
			state = "may have data"
		} else if err != nil {
			state = fmt.Sprintf("may have data (%v)", err)
		} else if !has {
			continue
		}
		all = append(all, fmt.Sprintf("the binding %s leaves %s, which %s; the data stays there, "+
			"and %[1]s is now %[4]s", b.Name, b.Object(), state,
			cmp.Or(binding.MapStores(u.External)[b.Name], "unbound")))
	}
	return all
}

// describeAbandoned is for a Worker that is not deployed, but may have been. Wrangler gives a
// binding a key of its own, which is forgotten with the Worker. The same file then names an empty
// store.
func describeAbandoned(ctx context.Context, c *ops.Client, u *Upload) (all []string) {
	for _, b := range u.External {
		if b.Kind != binding.D1 && b.Kind != binding.R2 {
			continue
		}

		own := u.Worker + "." + b.Name
		for _, key := range []string{own, binding.StoreTitle(own)} {
			if had, _ := hasData(ctx, c, b.Kind, key); !had {
				continue
			}
			if has, err := hasData(ctx, c, b.Kind, b.Target); err == nil && !has {
				all = append(all, fmt.Sprintf("the binding %s leaves %s/%s, which has the data of "+
					"an earlier deployment, for the empty %s; to keep the data, give the binding "+
					"the name %[3]q and no ID", b.Name, b.Kind.Class(), key, b.Object()))
			}
		}
	}
	return all
}

func hasData(ctx context.Context, c *ops.Client, kind binding.Kind, key string) (bool, error) {
	page, err := c.Objects(ctx, ops.ObjectsRequest{Class: kind.Class(), Prefix: key, Limit: 1})
	return err == nil && len(page.Objects) > 0 && page.Objects[0].Key == key, err
}
