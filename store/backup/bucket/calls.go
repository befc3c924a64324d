package bucket

import (
	"context"
	"sync/atomic"

	"github.com/ringfence/ringfence/store/backup/internal/transfer"
)

// maxCalls bounds the operations of one bucket that are under way. Nothing interrupts a system call
// on a mount that hangs, so each keeps its goroutine and its thread until the mount is back.
const maxCalls = 32

// calls runs operations that may hang.
type calls struct {
	running chan struct{}     // one element for each
	explain func(error) error // adds cause and remedy; returns nil for nil
	mayPass func(err error, answered bool) bool
	// answered is set by the first success. Until then, silence more likely means a wrong URL than
	// an outage, and the user should not wait minutes to learn that.
	answered *atomic.Bool
}

func newCalls(explain func(error) error, mayPass func(error, bool) bool) calls {
	return calls{make(chan struct{}, maxCalls), explain, mayPass, new(atomic.Bool)}
}

// judgeResult explains an error, and marks it if it may pass.
func (c calls) judgeResult(ctx context.Context, err error) error {
	switch answered := c.answered.Load(); {
	case err == nil || err == ErrNotFound:
		c.answered.Store(true)
	case answered && transfer.HasStalled(ctx), ctx.Err() == nil && c.mayPass(err, answered):
		return transfer.MarkTemporary(c.explain(err))
	}
	return c.explain(err)
}

// call runs f on a goroutine of its own, and waits for it no longer than ctx lasts.
func call[T any](ctx context.Context, c calls, f func() (T, error)) (none T, _ error) {
	if err := ctx.Err(); err != nil {
		return none, err
	}
	type result struct {
		value T
		err   error
	}
	done := make(chan result, 1)
	select {
	case c.running <- struct{}{}:
		go func() {
			defer func() { <-c.running }()
			value, err := f()
			done <- result{value, err}
		}()
	case <-ctx.Done():
	}
	select {
	case r := <-done:
		return r.value, c.judgeResult(ctx, r.err)
	case <-ctx.Done():
		return none, c.judgeResult(ctx, ctx.Err())
	}
}
