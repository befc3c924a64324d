package queue

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestAsManyBatchesRunAsMaxConcurrencySays(t *testing.T) {
	slowtest.Only(t)
	for _, n := range []int{1, 10, 250} {
		runRig(t, fmt.Sprint(`"max_concurrency": `, n), func(r *rig) {
			r.send(repeat("10s", 3*n)...)
			r.Advance(31 * time.Second)
			r.wantLeft(0)
			if r.peak != n || len(r.begun) != 3*n {
				t.Errorf("%d batches ran at a time and %d in all, want %d", r.peak, len(r.begun), n)
			}
		})
	}
}

func TestASlowBatchHoldsUpOnlyItsOwnPlace(t *testing.T) {
	runRig(t, `"max_concurrency": 2`, func(r *rig) {
		r.send("14m")
		r.expect(0, "14m")
		r.send("a", "throw", "b")
		r.expect(0, "a", "throw", "b")
		r.expect(time.Second, "throw")
		r.expect(11*time.Minute, "throw", "throw")
		r.wantLeft(2)
		if time.Since(r.readStatus().Due) < 11*time.Minute {
			t.Errorf("the status hides the running batch: %+v", r.readStatus())
		}
		r.send("14m") // the round outlasts the limit of one handler
		r.expect(15*time.Minute, "14m")
		r.wantOnlyAside(1)
	})
}

func TestTheLargestConcurrentBatchesFitTheirLimits(t *testing.T) {
	slowtest.Only(t)
	runRig(t, `"max_concurrency": 250, "max_batch_size": 100, "max_retries": 1`, func(r *rig) {
		r.write("SetPaused", true, nil)
		r.send(repeat("1s throw", 6000)...)
		r.write("SetPaused", false, nil)
		r.Advance(time.Minute)
		r.wantOnlyAside(6000)
		if r.peak != 60 || len(r.begun) != 12_000 {
			t.Errorf("%d batches ran at a time, with %d messages in all", r.peak, len(r.begun))
		}
	})
	runRig(t, `"max_concurrency": 250, "max_batch_size": 10`, func(r *rig) {
		r.write("SetPaused", true, nil)
		for range 400 {
			r.send("1s " + strings.Repeat("x", maxMessageBytes-3))
		}
		r.write("SetPaused", false, nil)
		r.Advance(time.Minute)
		r.wantLeft(0)
		if r.peak*10*maxMessageBytes > maxRunningBytes {
			t.Errorf("%d batches ran at a time", r.peak)
		}
	})
}

func TestAMoveAtAnyWriteLosesNoConcurrentMessage(t *testing.T) {
	bodies := []string{"1s a", "3s b", "c", "2s d", "e", "1s f", "g"}
	for n := 1; n <= 25; n++ {
		runRig(t, `"max_concurrency": 3`, func(r *rig) {
			r.send(bodies...)
			r.MoveAt(n)
			r.Advance(time.Minute)
			done := slices.Compact(slices.Sorted(slices.Values(r.done)))
			if len(done) != len(bodies) {
				t.Errorf("after a move at %d, only %q are done", n, done)
			}
			if stored := r.Stored(); len(stored) != 2 { // the head and the ledger
				t.Errorf("after a move at %d, %d records are left", n, len(stored))
			}
		})
	}
}

func TestADeploymentFreesAQueueThatIsStuckBehindASlowJob(t *testing.T) {
	for _, grace := range []time.Duration{deployGrace, 5 * time.Minute} {
		runRig(t, `"max_retries": 0`, func(r *rig) {
			r.send("14m", "a")
			r.expect(time.Minute, "14m")
			r.change(func() { r.isFixed, r.delay = true, grace })
			r.deploy(`"max_retries": 0`)
			r.expect(grace - time.Second)
			r.expect(time.Second, "14m", "a")
			r.wantLeft(0)
			if r.peak != 1 {
				t.Errorf("%d batches ran at a time", r.peak)
			}
		})
	}
}

func TestADeploymentSparesABatchThatHoldsUpNothing(t *testing.T) {
	runRig(t, "", func(r *rig) {
		r.send("5m")
		r.expect(0, "5m")
		r.deploy("")
		r.expect(2 * time.Minute)
		r.deploy(`"max_concurrency": 2`)
		r.send("a")
		r.expect(0, "a")
		r.expect(4 * time.Minute)
		r.wantLeft(0)
	})
}

func TestFrequentDeploymentsLetALongJobEnd(t *testing.T) {
	runRig(t, "", func(r *rig) {
		r.send("5m", "5m")
		for range 25 {
			r.Advance(time.Minute)
			r.deploy("")
		}
		r.wantLeft(0)
	})
}

func TestBatchesEndAfterTheirConsumerIsRemoved(t *testing.T) {
	runRig(t, `"max_concurrency": 2`, func(r *rig) {
		r.send("1m", "1m", "a")
		r.expect(0, "1m", "1m")
		r.change(func() { r.stable = nil })
		r.expect(5 * time.Minute)
		r.wantLeft(1)
	})
}

func TestRetriesBackOffOnlyAfterAnExceptionWithoutARetryDelay(t *testing.T) {
	runRig(t, `"max_retries": 4`, func(r *rig) {
		r.send("throw")
		r.expect(0, "throw")
		for _, seconds := range []time.Duration{1, 4, 16, 16} {
			r.expect(seconds*time.Second - 100*time.Millisecond)
			r.expect(80*time.Millisecond, "throw")
		}
		r.send("retry")
		r.expect(0, repeat("retry", 5)...)
		r.deploy(`"retry_delay": 0`)
		r.send("throw")
		r.expect(0, repeat("throw", 4)...)
	})
}

func TestTheBacklogIsBoundedByBytesAndNotByCount(t *testing.T) {
	runRig(t, "", func(r *rig) {
		r.write("SetPaused", true, nil)
		r.send("a")
		check(t, r.Inside(r.t.Context(), func(_ context.Context, q *queue) error {
			q.head.Count = MaxBacklogBytes/recordBytes - 2
			return nil
		}))
		r.send("b")
		err := r.Call(r.t.Context(), "Send", map[string]any{"arg": post("c")}, nil)
		if err == nil || !strings.Contains(err.Error(), "limit of 25 GB") {
			t.Errorf("got %v", err)
		}
	})
}

func TestADeadLetterQueueThatDoesNotAnswerHoldsUpOnlyOneBatch(t *testing.T) {
	runRig(t, `"max_concurrency": 10, "max_retries": 0, "dead_letter_queue": "dead"`, func(r *rig) {
		release := sync.OnceFunc(r.block("dead"))
		defer release()
		r.send(append(repeat("throw", 100), "a")...)
		r.Advance(deadLetterTime + time.Second)
		r.wantLeft(100)
		r.Advance(5 * time.Minute)
		r.send("b")
		r.Advance(deadLetterTime + time.Second)
		r.wantLeft(100)
		release()
		r.Advance(2 * deadLetterPause)
		r.wantLeft(0)
	})
}

func TestALongRetryDelayOutlastsAMoveButNotAPurge(t *testing.T) {
	slowtest.Only(t)
	runRig(t, `"retry_delay": 43200`, func(r *rig) {
		r.send("retry")
		r.expect(0, "retry")
		r.Move()
		r.expect(12*time.Hour, "retry")
		r.write("Purge", nil, nil)
		r.expect(24 * time.Hour)
		r.wantLeft(0)
	})
}

func TestFailuresOfTheSystemUseUpNoRetry(t *testing.T) {
	for _, body := range []string{"crowded", "overloaded"} {
		runRig(t, `"max_retries": 0`, func(r *rig) {
			r.send(body)
			r.Advance(10 * time.Second)
			r.wantLeft(1)

			r.change(func() { r.isFixed = true })
			r.Advance(time.Minute)
			if !slices.Equal(r.done, []string{body}) {
				t.Errorf("%s: the consumer has finished %q", body, r.done)
			}
		})
	}
}

func TestMessageThatAlwaysOverloadsTheSystemUsesUpItsRetries(t *testing.T) {
	runRig(t, `"max_retries": 1`, func(r *rig) {
		r.send("overloaded")
		r.Advance(time.Hour)
		r.wantOnlyAside(1)
		if want := isolateAfter + 1; len(r.begun) != want {
			t.Errorf("it was delivered %d times, want %d", len(r.begun), want)
		}
	})
}
