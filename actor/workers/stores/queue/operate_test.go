package queue

import (
	"cmp"
	"context"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/stores"
)

func TestAPauseOutlastsMovesDeploymentsAndPurges(t *testing.T) {
	runRig(t, `"max_concurrency": 2`, func(r *rig) {
		r.send("5s", "5s", "a")
		r.expect(0, "5s", "5s")
		r.write("SetPaused", true, nil)
		r.expect(time.Minute)
		r.wantLeft(1)
		r.write("Purge", nil, nil)
		r.Move()
		r.expect(time.Hour)
		if !r.readStatus().Paused {
			t.Error("the status lacks the pause")
		}
		r.send("b")
		r.deploy("")
		r.expect(time.Minute)
		r.write("SetPaused", false, nil)
		r.expect(0, "b")
	})
}

func TestTheOutcomeOfAPurgedBatchChangesNothing(t *testing.T) {
	for _, body := range []string{"5s", "5s retry", "5s throw", "5s crash"} {
		runRig(t, "", func(r *rig) {
			r.send(body, "a")
			r.expect(0, body)
			var n int
			r.write("Purge", nil, &n)
			if n != 2 {
				t.Errorf("%d messages were purged", n)
			}
			r.wantLeft(0)
			r.send("b")
			r.expect(4 * time.Second)
			r.expect(time.Minute, "b")
			r.wantLeft(0)
		})
	}
}

func TestAPurgeFreesAQueueThatIsStuckBehindASlowJob(t *testing.T) {
	runRig(t, "", func(r *rig) {
		r.send("14m")
		r.expect(0, "14m")
		r.write("Purge", nil, nil)
		r.send("a")
		r.expect(purgeGrace, "a")
	})
}

func TestAMoveAfterAPurgeStrandsNoMessage(t *testing.T) {
	runRig(t, "", func(r *rig) {
		r.send("14m")
		r.expect(0, "14m")
		r.write("Purge", nil, nil)
		r.send("a")
		r.Move()
		r.expect(5*time.Second, "a")
	})
}

func TestAPurgeWhileDeadLettersMoveKeepsTheCounts(t *testing.T) {
	runRig(t, `"max_retries": 0, "dead_letter_queue": "dead"`, func(r *rig) {
		release := r.block("dead")
		r.send("throw")
		r.expect(time.Second, "throw")
		r.write("Purge", nil, nil)
		release()
		r.send("a")
		r.expect(time.Minute, "a")
		r.wantLeft(0)
	})
}

func TestARepeatedPurgeSparesNewerMessages(t *testing.T) {
	runRig(t, "", func(r *rig) {
		r.write("SetPaused", true, nil)
		w := stores.Write[struct{}]{Key: stores.Key{Time: 1, Random: 1}}
		check(t, r.Call(r.t.Context(), "Purge", w, nil))
		r.send("a")
		r.Move()
		w.Retry = true
		check(t, r.Call(r.t.Context(), "Purge", w, nil))
		r.wantLeft(1)
	})
}

func TestAnOperatorCannotCreateAQueue(t *testing.T) {
	runRig(t, `"dead_letter_queue": "dead"`, func(r *rig) {
		for name, exists := range map[string]bool{"jbos": false, "dead": true} {
			err := stores.Change(r.t.Context(), r.Object.Object(binding.ClassQueue, name),
				"SetPaused", true, nil)
			if (err == nil) != exists || !exists && !strings.Contains(err.Error(), "no such") {
				t.Errorf("%s: got %v", name, err)
			}
		}
	})
}

func TestNoBatchBeginsAfterAPauseOrPurgeThatComesWhileDeadLettersMove(t *testing.T) {
	for method, arg := range map[string]any{"SetPaused": true, "Purge": nil} {
		runRig(t, `"max_concurrency": 2, "dead_letter_queue": "dead"`, func(r *rig) {
			r.write("SetPaused", true, nil)
			r.send("a", "spent")
			check(t, r.Inside(r.t.Context(), func(ctx context.Context, q *queue) error {
				first, err := q.listFirst(ctx, 2)
				first[1].Attempts, first[1].Failures = 4, 4
				return cmp.Or(err, q.saveTicket(ctx, first[1]))
			}))
			release := r.block("dead")
			r.write("SetPaused", false, nil)
			r.Advance(time.Second)
			r.write(method, arg, nil)
			r.change(func() { r.begun = nil })
			release()
			r.expect(time.Minute)
		})
	}
}
