package flow

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/run/driver"
	"github.com/ringfence/ringfence/actor/internal/run/journal"
	"github.com/ringfence/ringfence/actor/internal/seam"
)

// run is the storage of a run, with a copy of its records in memory. A record changes there only
// after it was written.
type run struct {
	s       *actor.State
	host    seam.Flow
	version int // of this code
	head    journal.Run
	steps   journal.Steps // nil until load
	mu      sync.Mutex    // held to change steps, and to read them without the object's turn
	// passing says that a pass is under way. It sees what other events store meanwhile, and sets
	// the schedule at its end.
	passing   bool
	news      chan struct{} // ends the wait of a pass that lingers, or waits for a place
	interrupt func()        // ends the context of a running Interruptible attempt; may be nil

	ended     chan struct{} // closed at the run's end; nil until a caller waits for that
	waiters   atomic.Int32  // after a reset, they all return without the object's turn
	waitUntil time.Time

	recovered int      // the number of a step that the flow takes when it recovers from a panic
	warned    []string // lost fields that were logged
}

// now rounds down, and after rounds up. So nothing is due early.
func now() int64 { return time.Now().UnixMilli() }

func after(d time.Duration) int64 {
	if d <= 0 {
		return now()
	}
	return time.Now().Add(d).Add(time.Millisecond - 1).UnixMilli()
}

// load reads the records of the steps, once for each activation.
func (r *run) load(ctx context.Context) error {
	if r.steps != nil {
		return nil
	}
	entries, err := r.s.Storage().List(ctx, actor.ListOptions{Prefix: journal.StepKey})
	if err != nil {
		return err
	}
	steps := make(journal.Steps, len(entries))
	for _, e := range entries {
		s := new(journal.Step)
		if err := e.Decode(s); err != nil {
			return fmt.Errorf("cannot read the record %q: %w", e.Key, err)
		}
		s.Name = e.Key[len(journal.StepKey):]
		steps[s.Name] = s
	}
	r.steps = steps
	return nil
}

// save writes head, s and more: all or none. s and more may be nil.
func (r *run) save(ctx context.Context, head journal.Run, s *journal.Step,
	more map[string]any) error {
	if err := r.write(ctx, head, s, more); err != nil {
		return err
	}
	if err := r.updateEntry(ctx, head); err != nil {
		return err
	}
	r.head = head
	if s != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.steps[s.Name] = new(*s)
	}
	return nil
}

func (r *run) write(ctx context.Context, head journal.Run, s *journal.Step,
	more map[string]any) error {
	switch {
	case more != nil:
	case head != r.head:
		more = make(map[string]any, 2)
	case s != nil:
		return r.s.Storage().Put(ctx, journal.StepKey+s.Name, s)
	default:
		return nil
	}
	if head != r.head {
		more[journal.RunKey] = new(head)
	}
	if s != nil {
		more[journal.StepKey+s.Name] = s
	}
	return r.s.Storage().PutMany(ctx, more)
}

// saveStep is save for a step that the flow's code has worked on. That raises the state version,
// because older code may not know the step. Nothing else but Start does, so that a run which newer
// code has only looked at goes on after a rollback.
func (r *run) saveStep(ctx context.Context, head journal.Run, s *journal.Step) error {
	if s.Repeats(r.steps[s.Name]) {
		return r.save(ctx, head, nil, nil)
	}
	if r.version > head.Version {
		if err := r.host.Run().RaiseVersion(ctx); err != nil {
			return err
		}
		s.Version = r.version
	}
	return r.save(ctx, head, s, nil)
}

// finish gives s its result, and writes the value if there is one. The caller saves s.
func (r *run) finish(ctx context.Context, s *journal.Step, value actor.Raw,
	failure *actor.Error) (err error) {
	switch {
	case failure != nil:
		s.Fail(now(), failure.App, failure.Message)
		return nil
	case len(value) > actor.MaxStorageValue:
		err = actor.ErrStorageFull
	case len(value) > 0:
		err = r.s.Storage().Put(ctx, s.ValueKey(), value)
	}
	if errors.Is(err, actor.ErrStorageFull) && s.Kind == journal.Call {
		s.Lose(now(), "the method ran, but its result exceeds the run's StorageLimit")
		return nil
	}
	// The step has had its effect. Another attempt would repeat that, and end the same way.
	if errors.Is(err, actor.ErrStorageFull) {
		s.Fail(now(), "result-too-large", fmt.Sprintf("cannot store the result of step %q: its %d "+
			"bytes exceed 2 MiB or the StorageLimit; store it elsewhere, and return its key",
			s.Name,
			len(value)))
		return nil
	}
	if err == nil {
		s.Succeed(now(), len(value) > 0)
	}
	return err
}

func (r *run) wakeAt(ctx context.Context, ms int64) error { return driver.WakeAt(ctx, r.s, ms) }

// notify prepares for something that another event is about to store. wake says that the run must
// look at it. If the run never starts, it expires as one that has ended.
func (r *run) notify(ctx context.Context, wake bool) error {
	switch {
	case r.head.State == "":
		return r.expire(ctx)
	case wake && !r.passing:
		return r.wakeAt(ctx, now())
	case wake:
		select {
		case r.news <- struct{}{}:
		default:
		}
	}
	return nil
}

func (r *run) expire(ctx context.Context) error {
	return r.s.Storage().SetExpiry(ctx, time.UnixMilli(now()+journal.KeptFor))
}
