package bucket

import "context"

// maxCalls bounds the operations of one bucket that are under way. Nothing interrupts a system call
// on a mount that hangs, so each keeps its goroutine and its thread until the mount is back.
const maxCalls = 32

// calls runs operations that may hang.
type calls struct {
	running chan struct{}     // one element for each
	explain func(error) error // adds cause and remedy; returns nil for nil
}

func newCalls(explain func(error) error) calls {
	return calls{make(chan struct{}, maxCalls), explain}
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
		return r.value, c.explain(r.err)
	case <-ctx.Done():
		return none, c.explain(ctx.Err())
	}
}
