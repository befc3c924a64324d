package host

import (
	"bytes"
	"cmp"
	"context"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/codec"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/internal/seam"
)

// flowRun implements seam.Run.
type flowRun struct{ b *instance }

// Run returns what the run of a flow needs of the host's records.
func (b *instance) Run() seam.Run { return flowRun{b} }

// RaiseVersion stores the class's state version in the event's batch, unless the object has it.
func (f flowRun) RaiseVersion(ctx context.Context) error {
	r, err := f.b.enter(ctx)
	if err != nil {
		return err
	}
	record, found, err := f.b.read(r, f.b.stateKey())
	if err != nil || found && decodeVersion(record) >= r.class.StateVersion() {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.storeVersion()
	r.pending.Gates = true
	return nil
}

// IsHeld reports whether the run is under a hold.
func (f flowRun) IsHeld() bool { return f.b.s.work.holds.isHeld(f.b.id()) }

// JSONArgument returns the argument of the call of ctx as it came, or nil if that is not JSON.
func (flowRun) JSONArgument(ctx context.Context) []byte {
	r, _ := ctx.Value(runKey{}).(*run)
	if r == nil || codec.Encoding(r.call.Encoding) != codec.EncodingJSON {
		return nil
	}
	return bytes.Clone(r.call.Arg)
}

// MessageError returns the last error of the object's message with this tag, or of an earlier one
// that holds it up. It returns "" if it finds none.
func (f flowRun) MessageError(tag string) (text string) {
	first := map[actor.ID]string{}
	_ = post.Each(f.b.s.lease, f.b.id(), post.Number{}, func(m *post.Waiting) bool {
		first[m.To] = cmp.Or(first[m.To], m.Failure.Error)
		if m.Tag == tag {
			text = first[m.To]
		}
		return m.Tag != tag
	})
	return text
}

// IsSending reports whether the object's message with this tag still waits for its result.
func (f flowRun) IsSending(tag string) (found bool, _ error) {
	err := post.Each(f.b.s.lease, f.b.id(), post.Number{}, func(m *post.Waiting) bool {
		found = m.Tag == tag
		return !found
	})
	return found, f.b.workFailed(err)
}

type runCounters struct{ started, done, failed, canceled atomic.Uint64 }

// CountStart counts the run as started.
func (f flowRun) CountStart() { f.b.s.h.classOf(f.b).runs.started.Add(1) }

// CountEnd counts the run as ended.
func (f flowRun) CountEnd(failed, canceled bool) {
	c := &f.b.s.h.classOf(f.b).runs
	switch {
	case !failed:
		c.done.Add(1)
	case canceled:
		c.canceled.Add(1)
	default:
		c.failed.Add(1)
	}
}

// RunCounts counts the runs of a flow that have started and ended on one host. A run that fails
// after a Cancel counts only as Canceled.
type RunCounts struct{ Started, Done, Failed, Canceled uint64 }

// CountRuns returns the counts of each flow, by class.
func (h *Host) CountRuns() map[string]RunCounts {
	all := map[string]RunCounts{}
	for name, cl := range h.classes {
		if t, c := cl.Options().Traits, &cl.runs; t != nil && t.IsFlow {
			all[name] = RunCounts{c.started.Load(), c.done.Load(), c.failed.Load(),
				c.canceled.Load()}
		}
	}
	return all
}
