package parallel

import (
	"cmp"
	"context"

	"golang.org/x/sync/errgroup"
)

// Do calls f for 0 to n-1, at most workers at a time. It stops at the first error, and returns it.
func Do(ctx context.Context, workers, n int, f func(context.Context, int) error) error {
	g, running := errgroup.WithContext(ctx)
	g.SetLimit(max(workers, 1))
	for i := 0; i < n && running.Err() == nil; i++ {
		g.Go(func() error { return f(running, i) })
	}
	return cmp.Or(g.Wait(), context.Cause(ctx))
}
