package deploy

import (
	"cmp"
	"context"
	"fmt"

	"github.com/ringfence/ringfence/actor/js/binding"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport"
)

// DescribeLeaving returns a sentence for each binding of w that would leave a store with data if u
// were deployed. w may be nil.
func DescribeLeaving(ctx context.Context, c *ops.Client, w *plan.Worker, u *Upload) (all []string) {
	if w == nil || w.Split.Stable == "" {
		return nil
	}
	newest := w.Version(cmp.Or(w.Split.Next, w.Split.Stable))
	for _, b := range binding.ListLeaving(newest.External, u.External) {
		page, err := c.Objects(ctx,
			ops.ObjectsRequest{Class: b.Kind.Class(), Prefix: b.Target, Limit: 1})
		state := "has data"
		if transport.CodeOf(err) == transport.CodeForbidden {
			state = "may have data"
		} else if err != nil {
			state = fmt.Sprintf("may have data (%v)", err)
		} else if len(page.Objects) == 0 || page.Objects[0].Key != b.Target {
			continue
		}
		all = append(all, fmt.Sprintf("the binding %s leaves %s, which %s; the data stays there, "+
			"and %[1]s is now %[4]s", b.Name, b.Object(), state,
			cmp.Or(binding.MapStores(u.External)[b.Name], "unbound")))
	}
	return all
}
