package host

import (
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/cpu"
	"github.com/ringfence/ringfence/actor/internal/cpu/queue"
)

const textCPU = textAge + " Its node is short of CPU; call less often, or add nodes."

// messageCPUWait ends a message's wait before its delivery times out, which would be a failed try.
const messageCPUWait = 10 * time.Second

// briefAbsence is how long the function of an Await may take without a second wait for a CPU. The
// event has waited for one just before, and has not been blocked for long enough that a crowd of
// such events could gather.
const briefAbsence = 200 * time.Microsecond

// CPUStats says how short of CPU a node is.
type CPUStats = queue.Stats

// CPU reports on the events of h that wait for a CPU.
func (h *Host) CPU() CPUStats { return h.cpu.Stats() }

// awaitCPU waits until r may begin, or returns its refusal. The Pass is nil if r did not wait.
func (r *run) awaitCPU() (*cpu.Pass, *actor.Error) {
	if !r.mustAwaitCPU() || r.expired() {
		return nil, nil
	}
	pass, retryAfter := r.s.h.cpu.Await(r.cpuLine(), r.cpuBudget())
	if pass != nil {
		return pass, nil
	}
	r.noteRefusal()
	err := overloaded(r.Object, textCPU)
	err.RetryAfter = retryAfter
	return nil, err
}

// regainCPU waits until r, which was blocked, may compute again.
func (r *run) regainCPU() {
	if r.mustAwaitCPU() {
		r.s.h.cpu.Resume(r.cpuLine())
	}
}

// mustAwaitCPU spares events on lanes, which cost less than their refusal, and the node's own work.
func (r *run) mustAwaitCPU() bool {
	_, isChore := r.kind.(*chore)
	return r.lane.Load() == nil && !isChore && r.class != nil && !r.class.reserved &&
		r.s.h.cpu.IsShort() && !r.s.over.Load()
}

func (r *run) cpuLine() queue.Key {
	k := queue.Key{Class: r.Object.Class, Method: r.call.Method, Source: queue.Background,
		Scripted: r.class == r.s.h.family}
	switch r.kind.(type) {
	case *Call, *socketEvent:
		k.Source = queue.Client
		if len(r.call.Chain) > 0 {
			k.Source = queue.Object
		}
	}
	return k
}

// cpuBudget returns the time that r has, or 0 if it must not be refused.
func (r *run) cpuBudget() time.Duration {
	switch r.kind.(type) {
	case *messageEvent:
		return messageCPUWait
	case *Call, *socketEvent:
		// The family's own calls continue a response that has begun. A refusal would cut it off.
		family := r.class.Options().Family
		own := family != nil && family.Quiet(r.call.Method)
		if at := r.call.Deadline; !at.IsZero() && !own {
			return min(max(time.Until(at), 1), 24*time.Hour) // sums must not overflow
		}
	}
	return 0
}
