package trigger

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/actor/workers/program"
)

const (
	// WatchEvery is how often an object with something to report wakes. Only active objects report,
	// so a failover would otherwise hide a stuck queue or a failing trigger.
	WatchEvery = 30 * time.Second
	tableTime  = 20 * time.Second
)

// Table is the process's table of deployments. *deploy.Follower describes the methods.
type Table interface {
	Refresh(context.Context) error
	ListStable() []*program.Program
}

// Process is shared by the cron and queue objects of a node.
type Process struct {
	Table Table
	// Run is js.Runtime.Event.
	Run func(context.Context, *program.Program, *program.Event) (program.Outcome, error)
	// Dev keeps cron triggers from firing by themselves.
	Dev bool
	// SkipCopied hides the messages that a queue had when it was copied from a cluster.
	SkipCopied bool

	// DeadLetters counts the messages that were moved to a dead-letter queue.
	DeadLetters atomic.Uint64

	runners sync.Map // the newest *Runner of each actor.ID
}

// FindUpdateDelay returns how long a Worker's last deployment lets older work go on.
func (p *Process) FindUpdateDelay(worker string) time.Duration {
	if u, ok := p.Table.(program.Updates); ok {
		return u.FindUpdate(worker).Delay
	}
	return 0
}

type host interface {
	seam.Script
	seam.Flow
}

// Runner belongs to one activation.
type Runner struct {
	process *Process
	state   *actor.State
	host    host
	status  atomic.Pointer[Status]
}

// NewRunner is for the constructor of a class.
func (p *Process) NewRunner(s *actor.State) (*Runner, error) {
	h, ok := hosting.Pages(s).(host)
	if !ok {
		return nil, errors.New("this host cannot run Workers")
	}
	r, id := &Runner{process: p, state: s, host: h}, s.ID()
	p.runners.Store(id, r)
	h.OnDrop(func() { p.runners.CompareAndDelete(id, r) })
	return r, nil
}

// RefreshTable waits until the process has the newest table. Other events run meanwhile.
func (r *Runner) RefreshTable(ctx context.Context) error {
	return r.state.Await(ctx, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, tableTime)
		defer cancel()

		if err := r.process.Table.Refresh(ctx); err != nil {
			// Otherwise doctor would blame the constructor of a workflow for an outage.
			return fmt.Errorf("%w; %w", err, seam.Blameless{})
		}
		return nil
	})
}

// GiveWay reports whether the next run should wait, and for how long. A hand-over needs a moment
// without long events, which two busy queues in one shard would never leave.
func (r *Runner) GiveWay(ctx context.Context) (pause time.Duration, yes bool) {
	return r.host.GiveWay(ctx, true)
}

// ShouldEnd reports whether a scheduled method that runs handlers must begin no further one,
// because a hand-over or a rewind waits for its end, or a hold has begun.
func (r *Runner) ShouldEnd(ctx context.Context) bool {
	_, yes := r.host.GiveWay(ctx, false)
	return yes || r.host.Run().IsHeld()
}

// WaitsToMove reports whether a hand-over waits for an object that is not on hold.
func (r *Runner) WaitsToMove() bool {
	select {
	case <-r.host.Moving():
		return !r.host.Run().IsHeld()
	default:
		return false
	}
}

// RunEvent runs a handler once the writes of the scheduled method are durable. Other events run
// meanwhile. The results are those of Process.Run.
func (r *Runner) RunEvent(ctx context.Context, p *program.Program,
	e *program.Event) (out program.Outcome, err error) {
	err = r.AwaitHandlers(ctx, func(ctx context.Context) (err error) {
		own, cancel := Detach(ctx)
		defer cancel()
		out, err = r.RunHandler(own, p, e)
		return err
	})
	return out, err
}

// AwaitHandlers calls wait once the writes of the scheduled method are durable. Other events run
// meanwhile. wait may begin handlers, which may go on until the method ends.
func (r *Runner) AwaitHandlers(ctx context.Context, wait func(context.Context) error) error {
	// The handler's limit must strike first: the host would retry a method that passes its own.
	r.host.Extend(ctx, program.EventTime)
	return r.state.Await(ctx, wait)
}

// Detach returns the context for a handler, which ends with ctx. It lacks the values of the event,
// so the Worker's calls are its own and not this object's.
func Detach(ctx context.Context) (context.Context, context.CancelFunc) {
	own, cancel := context.WithCancelCause(tracing.With(context.Background(), tracing.From(ctx)))
	stop := context.AfterFunc(ctx, func() { cancel(context.Cause(ctx)) })
	return own, func() {
		stop()
		cancel(nil)
	}
}

// RunHandler is Process.Run. It takes a context from Detach, and may run on any goroutine.
func (r *Runner) RunHandler(ctx context.Context, p *program.Program,
	e *program.Event) (program.Outcome, error) {
	e.Origin = r.state.ID().String()
	e.Lease = r.host.Lease()
	out, err := r.process.Run(ctx, p, e)
	if err != nil {
		// Do not wrap it. A named error would end the schedule's run for good, and one of the
		// system would reset the object.
		err = fmt.Errorf("cannot run the handler %s: %v", e.Handler, err)
	}
	return out, err
}
