package trigger

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/js/program"
	"github.com/ringfence/ringfence/actor/tracing"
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

	// Dropped and DeadLetters count the messages that have used up their retries.
	Dropped, DeadLetters atomic.Uint64

	runners sync.Map // the newest *Runner of each actor.ID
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
	h, ok := actor.Pages(s).(host)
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
		return r.process.Table.Refresh(ctx)
	})
}

// GiveWay reports whether the next run should wait, and for how long. A hand-over needs a moment
// without long events, which two busy queues in one shard would never leave.
func (r *Runner) GiveWay(ctx context.Context) (pause time.Duration, yes bool) {
	return r.host.GiveWay(ctx, true)
}

// RunEvent runs a handler once the writes of the scheduled method are durable. Other events run
// meanwhile. The results are those of Process.Run.
func (r *Runner) RunEvent(ctx context.Context, p *program.Program,
	e *program.Event) (out program.Outcome, err error) {
	// The handler's limit must strike first: the host would retry a method that passes its own.
	r.host.Extend(ctx, program.EventTime)
	// Await alone does not look at the lease, so a former owner could start the run as well.
	if err := r.host.Check(ctx); err != nil {
		return out, err
	}
	e.Origin = r.state.ID().String()
	err = r.state.Await(ctx, func(ctx context.Context) (err error) {
		// Without the values of the event, the Worker's calls are its own and not this object's.
		traced := tracing.With(context.Background(), tracing.From(ctx))
		own, cancel := context.WithCancelCause(traced)
		defer cancel(nil)
		defer context.AfterFunc(ctx, func() { cancel(context.Cause(ctx)) })()
		if out, err = r.process.Run(own, p, e); err != nil {
			// Do not wrap it. A named error would end the schedule's run for good, and one of the
			// system would reset the object.
			return fmt.Errorf("cannot run the handler %s: %v", e.Handler, err)
		}
		return nil
	})
	return out, err
}
