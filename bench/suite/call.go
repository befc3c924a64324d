package suite

import (
	"context"
	"errors"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/bench"
)

// call is actor.Call with the load's Timeout.
func call[R any](ctx context.Context, ref actor.Ref, load bench.Load, method string,
	arg any) (R, error) {
	ctx, cancel := context.WithTimeout(ctx, load.Timeout)
	defer cancel()
	return actor.Call[R](ctx, ref, method, arg)
}

// didNotRun reports whether a failed call is known to have had no effect.
func didNotRun(err error) bool {
	e, ok := errors.AsType[*actor.Error](err)
	return ok && e.Outcome == actor.DidNotRun
}
