package stores

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

// The client waits for an owner within each attempt, so a failover takes one retry.
const (
	maxRetries = 5
	retryPause = 50 * time.Millisecond
)

// overloadTime is how long a call may pause in all while its store refuses it for load. That gives
// a burst time to pass, with about ten attempts.
const overloadTime = 30 * time.Second

// maxBackoff bounds one such pause, without its jitter.
const maxBackoff = 5 * time.Second

// Read calls a method that is harmless to repeat. It retries it after a move or a crash, and while
// the store is overloaded.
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
	w := &Write[any]{Key: newKey(), Arg: arg}
	return start(ctx, &call{store: store, method: method, arg: w, write: w})
}

func newKey() Key { return Key{Time: time.Now().UnixMicro(), Random: rand.Int64()} }

// call is a call to a store with all its attempts.
type call struct {
	ctx     context.Context
	store   actor.Ref
	method  string
	arg     any
	write   *Write[any] // nil for a read
	attempt *actor.Pending

	retries         int           // after moves and crashes
	backoff, paused time.Duration // after refusals for load: the last pause, and the sum of all
}

func start(ctx context.Context, c *call) *actor.Pending {
	// The Worker calls its store, and not the visitor, from whom an internal class is hidden.
	c.ctx = hosting.WithoutCaller(ctx)
	c.send()
	return hosting.NewPending(c)
}

func (c *call) send() { c.attempt = c.store.Start(c.ctx, c.method, c.arg) }

// Wait implements hosting.Waiter.
func (c *call) Wait(ctx context.Context, reply any) error {
	for {
		err := c.attempt.Wait(ctx, reply)
		e, ok := errors.AsType[*actor.Error](err)
		switch {
		case !ok:
			return err
		case c.write != nil && !c.write.Retry && !c.isKeyless() && errors.Is(e, errLate):
			// The store took this first attempt for a late duplicate. It runs without a key.
			c.write.Key = Key{}
			c.send()
			continue
		case e.Code == actor.CodeApp:
			return err
		}
		if pause, again := c.planRetry(e); !again || sleep.For(c.ctx, pause) != nil {
			if c.write != nil && c.write.Retry && e.Code != actor.CodeNotStored {
				last := *e
				last.Outcome = actor.MayHaveRun
				return &last
			}
			return err
		}
		switch {
		case c.write == nil || c.isKeyless():
		case e.Outcome != actor.DidNotRun:
			c.write.Retry = true
		case !c.write.Retry:
			// No attempt has run. A busy store may have forgotten the time of the old key by now,
			// and would then refuse the retry after a crash.
			c.write.Key = newKey()
		}
		c.send()
	}
}

func (c *call) isKeyless() bool { return c.write != nil && c.write.Key == Key{} }

// planRetry returns the pause before the next attempt, if there is to be one.
func (c *call) planRetry(e *actor.Error) (pause time.Duration, again bool) {
	inDoubt := c.write != nil && c.write.Retry // an earlier attempt may have run
	if e.Overloaded && (inDoubt || e.Outcome == actor.DidNotRun && !e.Relayed) {
		// The jitter keeps the calls of a burst from coming back together.
		c.backoff = min(max(2*c.backoff, retryPause, e.RetryAfter), maxBackoff)
		pause = c.backoff + rand.N(c.backoff)
		c.paused += pause
		return pause, c.paused <= overloadTime
	}
	pause = max(e.RetryAfter, retryPause*time.Duration(c.retries*c.retries))
	c.retries++
	return pause, isTransient(e) && !c.isKeyless() && c.retries <= maxRetries
}

// isTransient reports whether a call failed because its store has moved or was reset.
func isTransient(e *actor.Error) bool {
	if e.Overloaded || e.Relayed || e.Code == actor.CodeDeadline || e.Code == actor.CodeCanceled {
		return false
	}
	return e.Retryable || e.Reset && e.Outcome == actor.MayHaveRun
}
