package actortest

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/host/index"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

// Find does what a client's Find does, with all objects of the test. It waits while
// [Object.Hold] holds a write back.
func (o *Object[T]) Find(ctx context.Context, q actor.Query) ([]actor.Found, error) {
	return o.w.find(ctx, q)
}

func (w *world) find(ctx context.Context, q actor.Query) ([]actor.Found, error) {
	if ctx == nil {
		return nil, index.Refusal(actor.CodeBadArgument, "the context is nil")
	}
	r, err := index.NewRequest(q)
	if err != nil {
		return nil, err
	}
	if chain := host.Chain(ctx); len(chain) > 0 {
		r.Via = chain[len(chain)-1]
		if _, ok := ctx.Deadline(); !ok { // as for a call
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, callTime)
			defer cancel()
		}
	}
	for ctx.Err() == nil {
		switch a := w.host().Find(ctx, r, false); {
		case a.Code != 0:
			return nil, a.Err()
		case !a.Serves:
			return nil, r.UnknownClass()
		case len(a.Shards) > 0:
			page := index.NewPage(r)
			page.Add(a)
			return page.Found(), nil
		}
		if sleep.For(w.ctx, time.Millisecond) != nil { // the shard is between two owners
			return nil, index.Refusal(actor.CodeStopping, "the test is over")
		}
	}
	return nil, over(ctx, actor.DidNotRun, "cannot find objects: the context has ended")
}
