package limit

import (
	"testing"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/post"
)

func keepsCursor() bool {
	return !Failure{Err: actor.ErrOverloaded, Again: true, Written: true, Handled: true}.Drops()
}

// fitsPages reports whether a synced method that sends large pages, each in a transaction, comes to
// wait for room without a refusal.
func fitsPages() bool {
	const size = 100
	e := Event{Retried: true, Split: true, Limits: Limits{Waiting: post.MaxWaiting,
		Excess: MaxExcess, Batch: Batch{actor.MaxBatchKeys, actor.MaxBatchBytes, MaxSent}}}
	inside, stride := e, Stride{sends: true}
	inside.Whole = true
	for o := (Outbox{}); e.AdmitTransaction(&stride, Batch{}, o) != Wait; {
		for i := range 50_000 {
			if inside.AdmitSend(Batch{Bytes: i * size, Sent: i}, o) != Proceed {
				return false
			}
			o = Outbox{o.Count + 1, o.Bytes + size + post.Overhead}
		}
	}
	return true
}

func TestJobsWithTransactionsGoOnAtALimit(t *testing.T) {
	if !keepsCursor() {
		t.Error("a transaction that has committed at a limit is dropped")
	}
	if !fitsPages() {
		t.Error("a synced method is refused in a transaction that fits into a batch")
	}
}

// dropsAfterCall reports whether a method loses its writes if it returns err after a failed call.
func dropsAfterCall(err error) bool {
	return Failure{Err: err, Again: true, Calls: []actor.Code{actor.CodeOverloaded}}.Drops()
}

func TestOnlyTheCallersOwnRefusalDrops(t *testing.T) {
	own, other := dropsAfterCall(actor.ErrStorageFull), dropsAfterCall(actor.ErrOverloaded)
	if !own || other {
		t.Errorf("dropped after its own refusal: %t, after the callee's: %t", own, other)
	}
}
