package host

import (
	"bytes"
	"cmp"
	"context"

	"github.com/ringfence/ringfence/actor"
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
	if r == nil || actor.Encoding(r.call.Encoding) != actor.EncodingJSON {
		return nil
	}
	return bytes.Clone(r.call.Arg)
}

// MessageError returns the last error of the object's message with this tag, or of an earlier one
// that holds it up. It returns "" if it finds none.
func (f flowRun) MessageError(tag string) (text string) {
	first := map[actor.ID]string{}
	_ = post.Each(f.b.s.lease, f.b.id(), post.Number{}, func(m *post.Waiting) bool {
		if first[m.To] = cmp.Or(first[m.To], m.Failure.Error); m.Tag == tag {
			text = first[m.To]
		}
		return m.Tag != tag
	})
	return text
}
