package stores

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/sleep"
)

// The client waits for an owner within each attempt, so a failover takes one retry.
const (
	maxRetries = 5
	retryPause = 50 * time.Millisecond
)

// Read calls a method that is harmless to repeat, and retries it after a move or a crash.
func Read(ctx context.Context, store actor.Ref, method string, arg, reply any) error {
	return StartRead(ctx, store, method, arg).Wait(ctx, reply)
}

// Change calls a method that takes a Write of arg. It retries as Read does, and the store applies
// the write at most once.
func Change(ctx context.Context, store actor.Ref, method string, arg, reply any) error {
	return StartChange(ctx, store, method, arg).Wait(ctx, reply)
}

// StartRead is Read without waiting. Call Wait once, and leave arg unchanged until it returns.
func StartRead(ctx context.Context, store actor.Ref, method string, arg any) *actor.Pending {
	return start(ctx, &call{store: store, method: method, arg: arg})
}

// StartChange is to Change what StartRead is to Read.
func StartChange(ctx context.Context, store actor.Ref, method string, arg any) *actor.Pending {
	w := &Write[any]{Key: Key{Time: time.Now().UnixMicro(), Random: rand.Int64()}, Arg: arg}
	return start(ctx, &call{store: store, method: method, arg: w, write: w})
}

// call is a call to a store with all its attempts.
type call struct {
	ctx     context.Context
	store   actor.Ref
	method  string
	arg     any
	write   *Write[any] // nil for a read
	attempt *actor.Pending
}

func start(ctx context.Context, c *call) *actor.Pending {
	// The Worker calls its store, and not the visitor, from whom an internal class is hidden.
	c.ctx = context.WithValue(ctx, actor.CallerKey{}, (*actor.Principal)(nil))
	c.send()
	return actor.NewPending(c)
}

func (c *call) send() { c.attempt = c.store.Start(c.ctx, c.method, c.arg) }

// Wait implements actor.Waiter.
func (c *call) Wait(ctx context.Context, reply any) error {
	inDoubt := false // an earlier attempt of the write may have run
	for retries := 0; ; retries++ {
		err := c.attempt.Wait(ctx, reply)
		e, ok := errors.AsType[*actor.Error](err)
		switch {
		case !ok:
			return err
		case c.write != nil && !inDoubt && errors.Is(e, errLate):
			// The store took this first attempt for a late duplicate. It runs without a key, and
			// so without retries.
			return c.store.Start(c.ctx, c.method, Write[any]{Arg: c.write.Arg}).Wait(ctx, reply)
		case e.Code == actor.CodeApp:
			return err
		}
		again := isTransient(e) || inDoubt && e.Overloaded
		pause := max(e.RetryAfter, retryPause*time.Duration(retries*retries))
		if !again || retries == maxRetries || sleep.For(c.ctx, pause) != nil {
			if inDoubt && e.Code != actor.CodeNotStored {
				last := *e
				last.Outcome = actor.MayHaveRun
				return &last
			}
			return err
		}
		if c.write != nil && e.Outcome != actor.DidNotRun {
			inDoubt, c.write.Retry = true, true
		}
		c.send()
	}
}

// isTransient reports whether a call failed because its store has moved or was reset.
func isTransient(e *actor.Error) bool {
	if e.Overloaded || e.Relayed || e.Code == actor.CodeDeadline || e.Code == actor.CodeCanceled {
		return false
	}
	return e.Retryable || e.Reset && e.Outcome == actor.MayHaveRun
}
