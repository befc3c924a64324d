package mail

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

const (
	// holdTime is how long a message waits for the end of a hold. resume releases one shard after
	// another, so an overdue alarm may send before the shard that Check asks is released.
	holdTime  = 10 * time.Second
	holdPause = 500 * time.Millisecond
)

// HoldGuard is a relay that sends nothing while the cluster is on hold. That may be a restore test,
// whose objects have the addresses of real people.
type HoldGuard struct {
	Relay email.Relay
	Check func(context.Context) error // returns ErrHeld, or why it cannot tell, or nil

	// Only a restore puts a cluster on hold, so one answer is enough. Otherwise all sending would
	// stop with the shard that Check asks.
	isReleased atomic.Bool
}

// Send implements email.Relay.
func (g *HoldGuard) Send(ctx context.Context, m email.Message) error {
	if err := g.awaitRelease(ctx); err != nil {
		return fmt.Errorf("cannot send the message: %w", err)
	}
	return g.Relay.Send(ctx, m)
}

func (g *HoldGuard) awaitRelease(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, holdTime)
	defer cancel()

	wasHeld := false
	for !g.isReleased.Load() {
		err := g.Check(ctx)
		wasHeld = wasHeld || errors.Is(err, ErrHeld)
		switch {
		case err == nil:
			g.isReleased.Store(true)
		case sleep.For(ctx, holdPause) == nil:
		case wasHeld:
			return fmt.Errorf("%w; unless this is a restore test, run `ringfence resume`", ErrHeld)
		default:
			return fmt.Errorf("the cluster does not say whether it is on hold: %w", err)
		}
	}
	return nil
}
