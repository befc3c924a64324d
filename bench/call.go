package bench

import (
	"context"

	"github.com/ringfence/ringfence/actor"
)

// call is actor.Call with the load's Timeout.
func call[R any](ctx context.Context, ref actor.Ref, load Load, method string, arg any) (R, error) {
	ctx, cancel := context.WithTimeout(ctx, load.Timeout)
	defer cancel()
	return actor.Call[R](ctx, ref, method, arg)
}
