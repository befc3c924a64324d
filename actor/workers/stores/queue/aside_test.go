package queue

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/stores"
)

func (r *rig) listAside(q actor.Ref, id string) (all []AsideMessage) {
	r.t.Helper()
	check(r.t, VisitAside(r.t.Context(), q, id, func(m AsideMessage) error {
		all = append(all, m)
		return nil
	}))
	return all
}

func (r *rig) takeAside(q actor.Ref, method, id string, want int) {
	r.t.Helper()
	if n, err := TakeAside(r.t.Context(), q, method, id); n != want || err != nil {
		r.t.Fatalf("%s has taken %d messages, %v; want %d", method, n, err, want)
	}
}

// watchedRef calls before ahead of each call.
type watchedRef struct {
	actor.Ref
	before func(method string)
}

func (w watchedRef) Start(ctx context.Context, method string, arg any,
	options ...actor.CallOption) *actor.Pending {
	w.before(method)
	return w.Ref.Start(ctx, method, arg, options...)
}

func TestAMessageIsSetAsideAfterItsLastRetry(t *testing.T) {
	runRig(t, "", func(r *rig) {
		r.send("throw")
		r.expect(time.Minute, repeat("throw", 4)...)
		r.send("retry", "a")
		r.expect(0, "retry", "retry", "retry", "retry", "a")
		r.Move()
		r.deploy("")
		r.expect(time.Hour)
		if r.Active() {
			t.Error("the queue wakes although it has nothing to deliver")
		}
		r.wantOnlyAside(2)

		all, s := r.listAside(r, ""), r.readStatus()
		if all[0].Text != "throw" || all[0].Attempts != 4 || all[0].Cause != "Error: broken" ||
			!strings.Contains(all[1].Cause, "max_retries") {
			t.Errorf("got %+v", all)
		}
		if s.FirstSetAside != all[0].ID || s.SetAsideCause != all[0].Cause || !s.Due.IsZero() {
			t.Errorf("the status is %+v", s)
		}

		r.change(func() { r.isFixed = true })
		r.takeAside(r, "RetryAside", "", 2)
		r.expect(0, "throw", "retry")
		r.wantLeft(0)
		r.Advance(time.Hour)
		if r.Active() {
			t.Errorf("the empty queue still wakes: %+v", r.readStatus())
		}
	})
}

func TestAMoveAtAnyWriteLosesNoFailedMessage(t *testing.T) {
	for n := 1; n <= 12; n++ {
		runRig(t, `"max_retries": 1`, func(r *rig) {
			r.send("throw", "retry", "a")
			r.MoveAt(n)
			r.Advance(5 * time.Minute)
			r.wantOnlyAside(2)
		})
	}
}

func TestAMessageIsSetAsideIfADeploymentEndsItsRetries(t *testing.T) {
	runRig(t, `"retry_delay": 60, "dead_letter_queue": "dead"`, func(r *rig) {
		r.send("throw")
		r.expect(0, "throw")
		r.deploy(`"max_retries": 0`)
		r.expect(time.Hour)
		r.wantOnlyAside(1)
	})
}

func TestADeadLetterIsSetAsideIfItsConsumerFailsToo(t *testing.T) {
	runRig(t, `"max_retries": 0, "dead_letter_queue": "dead"`, func(r *rig) {
		r.change(func() {
			r.stable[0].External = append(r.stable[0].External,
				binding.Binding{Kind: binding.Consumer, Target: "dead"})
		})
		r.send("throw")
		r.expect(time.Hour, repeat("throw", 1+4)...)
		r.wantLeft(0)
		if all := r.listAside(r.Object.Object(binding.ClassQueue, "dead"), ""); len(all) != 1 {
			t.Errorf("the dead-letter queue has set aside %+v", all)
		}
	})
}

func TestOnlyTheMessageThatCausesInterruptionsIsSetAside(t *testing.T) {
	for _, settings := range []string{`"max_batch_size": 10`, `"max_concurrency": 10`} {
		runRig(t, settings+`, "max_retries": 0`, func(r *rig) {
			r.send("20s a", "1s crash", "20s b", "c")
			r.Advance(10 * time.Minute)
			r.Move()
			r.Advance(time.Hour)
			all := r.listAside(r, "")
			if s := r.readStatus(); len(r.done) != 3 || len(all) != 1 || s.SetAside != 1 ||
				all[0].Text != "1s crash" || s.FirstSetAside != all[0].ID || !s.Due.IsZero() ||
				!strings.Contains(all[0].Cause, "interrupted 10 times") {
				t.Fatalf("%q are done, and %+v set aside; the status is %+v", r.done, all, s)
			}
			r.wantLeft(1)
		})
	}
}

func TestMessagesThatAreSetAsideCanBeRetriedDiscardedOrPurged(t *testing.T) {
	runRig(t, `"max_retries": 0, "max_batch_size": 100`, func(r *rig) {
		const count = scanPage + 4
		for i := range count {
			r.send(fmt.Sprint("retry ", i))
		}
		r.Advance(time.Minute)
		r.change(func() { r.begun = nil })
		all := r.listAside(r, "")
		if one := r.listAside(r, all[count-1].ID); len(all) != count || len(one) != 1 ||
			one[0].Text != all[count-1].Text {
			t.Fatalf("got %d messages, and by ID %+v", len(all), one)
		}

		r.takeAside(r, "DiscardAside", "unknown", 0)
		r.takeAside(r, "DiscardAside", all[count-1].ID, 1)
		r.takeAside(r, "DiscardAside", all[0].ID, 1)
		r.takeAside(r, "RetryAside", all[1].ID, 1)
		r.expect(0, "retry 1")
		if s := r.readStatus(); s.FirstSetAside != all[1].ID {
			t.Errorf("the message has failed again, but the status is %+v", s)
		}

		r.change(func() { r.isFixed = true })
		r.write("RetryAside", Selection{ID: all[1].ID}, nil)
		r.expect(0, "retry 1")
		r.wantOnlyAside(count - 3)
		if s := r.readStatus(); s.FirstSetAside != all[2].ID {
			t.Errorf("the status is %+v", s)
		}
		r.write("Purge", nil, nil)
		r.wantOnlyAside(0)
	})
}

func TestARetryEndsAlthoughMessagesKeepFailing(t *testing.T) {
	runRig(t, `"max_retries": 0, "max_batch_size": 100`, func(r *rig) {
		const count = 2*scanPage + 1
		r.send(repeat("old retry", count)...)
		r.Advance(time.Minute)
		r.change(func() { r.begun = nil })

		calls := 0
		r.takeAside(watchedRef{r, func(method string) {
			if calls++; calls > 20 {
				t.Fatal("the retry does not end")
			}
			if method != "Measure" {
				r.send("new retry")
				r.Advance(time.Second)
			}
		}}, "RetryAside", "", count)

		r.Advance(time.Minute)
		old := slices.DeleteFunc(r.begun, func(body string) bool { return body != "old retry" })
		if len(old) != count {
			t.Errorf("%d messages had %d deliveries", count, len(old))
		}
	})
}

// Otherwise each page would step over the tombstones of all earlier pages.
func TestTheSearchForTheFirstSetAsideMessageSkipsThoseThatAreGone(t *testing.T) {
	runRig(t, `"max_retries": 0`, func(r *rig) {
		r.send(repeat("retry", 5)...)
		r.Advance(time.Minute)
		for gone := uint64(1); gone <= 5; gone++ {
			r.write("DiscardAside", Selection{Numbers: []uint64{gone}}, nil)
			check(t, r.Inside(r.t.Context(), func(_ context.Context, q *queue) error {
				if start := q.selectAfter(0).StartAfter; start != q.asideKey(gone) {
					t.Errorf("after %d messages, the search starts at %s", gone, start)
				}
				return nil
			}))
		}
	})
}

func TestSetAsideMessagesFillTheBacklogUntilTheyAreDiscarded(t *testing.T) {
	runRig(t, `"max_retries": 0`, func(r *rig) {
		r.send("throw")
		r.Advance(time.Minute)
		check(t, r.Inside(r.t.Context(), func(_ context.Context, q *queue) error {
			q.notes.AsideBytes += MaxBacklogBytes - weighMessages(q.countAll())
			return nil
		}))

		err := stores.Change(r.t.Context(), r, "Send", post("a"), nil)
		if err == nil || !strings.Contains(err.Error(), "set aside (1 in all)") ||
			!strings.Contains(err.Error(), "`queues set-aside discard jobs`") {
			t.Fatalf("got %v", err)
		}
		r.takeAside(r, "DiscardAside", "", 1)
		r.send("a")
		r.expect(0, "throw", "a")
	})
}
