package overlay

import (
	"context"
	"errors"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/index"
)

// Find sends a request to the cluster if its class is live, and reports whether it has. The answer
// stands for all shards of this node. Find does nothing on a nil Overlay.
func (o *Overlay) Find(ctx context.Context, q *index.Request, shards int) (a index.Answer,
	ok bool) {
	if o == nil || !o.live(q.Class) {
		return a, false
	}
	found, err := o.client.Find(o.forCluster(ctx), q.Query())
	if e, failed := errors.AsType[*actor.Error](err); failed {
		if ctx.Err() != nil { // only this attempt is over: the next one gets more time
			return a, true
		}
		return index.Refuse(e), true
	}
	a = index.Answer{Entries: q.Entries(found), Serves: true}
	for s := range uint32(shards) {
		a.Shards = append(a.Shards, s)
	}
	return a, true
}
