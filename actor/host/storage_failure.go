package host

import (
	"errors"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/store/shard"
)

// Fail returns the error for an operation that the platform has failed, such as a read of the disk.
// Every such failure within an event comes here. Call it without the lock of the shard or a run.
func (b *instance) Fail(operation string, cause error) error {
	if why, ok := errors.AsType[*shard.MovedError](cause); ok {
		b.flags.Or(readDenied)
		if !b.s.over.Load() {
			b.s.lose(why) // at once, or the event's reply could leave as if the read had worked
		}
		return moved(b.id(), b.s.lease, why)
	}

	b.s.h.logFailedRead("storage failed", "object", b.root(), "operation", operation,
		"error", cause)
	err := storageError(b.id(), cause)
	if errors.Is(cause, shard.ErrUnknownRecord) { // a refusal, which each try meets at this place
		return err
	}
	return b.cut(err)
}

// cut resets the activation, because the platform has failed its code with err, and returns the
// error for that code.
//
// A method's writes commit even if it returns an error, because it chooses where it returns. It
// cannot choose where the platform fails: a debit would stay without its credit, and a failure that
// the code catches or never awaits would be answered with success. So the unsubmitted writes are
// dropped and the callers get the error, whatever the code does next.
//
// The host also reads for an event before its code runs. That event is refused, and the activation
// stays.
func (b *instance) cut(err *actor.Error) error {
	b.s.mu.Lock()
	turn := b.act.Turn()
	isHostsRead := turn != nil && turn.Data.(*run).deeds.Load()&runsCode == 0
	b.s.mu.Unlock()
	if isHostsRead {
		return err
	}

	err.Remote, err.Reset = true, true
	f := &fatal{err: err, early: !b.constructed()}
	b.broken.CompareAndSwap(nil, f)
	b.interrupt(b.broken.Load())
	return b.resetError()
}

// storageError keeps most causes from callers, because they name the node's files.
func storageError(id actor.ID, cause error) *actor.Error {
	e := &actor.Error{Code: actor.CodeInternal, Outcome: actor.Ran, Object: id,
		Message: "storage failed on the owner: see its log"}
	if errors.Is(cause, shard.ErrUnknownRecord) || errors.Is(cause, seam.ErrDamaged) {
		e.Message = cause.Error()
	}
	return e.WithCause(cause)
}

// failedReadsPause is the time between two log lines about failed reads. Each call to a damaged
// object would otherwise write one.
const failedReadsPause = 10 * time.Second

func (h *Host) logFailedRead(msg string, args ...any) {
	last := h.failedReadLogged.Load()
	isDue := last == nil || time.Since(*last) >= failedReadsPause
	if isDue && h.failedReadLogged.CompareAndSwap(last, new(time.Now())) {
		h.log.Error(msg, args...)
	}
}
