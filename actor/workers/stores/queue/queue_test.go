package queue

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/stores"
	"github.com/ringfence/ringfence/actor/workers/stores/trigger"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// These tests change a queue from the inside. Those with JavaScript are in package trigger.

type fixedTable []*program.Program

func (fixedTable) Refresh(context.Context) error    { return nil }
func (t fixedTable) ListStable() []*program.Program { return t }

// newProcess has a consumer of "jobs", which notes each body and retries "bad".
func newProcess(seen chan<- string) *trigger.Process {
	jobs := binding.Binding{Kind: binding.Consumer, Target: "jobs",
		Props: `{"max_batch_size": 1, "max_retries": 0, "dead_letter_queue": "dead"}`}
	return &trigger.Process{Table: fixedTable{{External: []binding.Binding{jobs}}},
		Run: func(_ context.Context, _ *program.Program, e *program.Event) (program.Outcome, error) {
			body := e.Messages[0].Text
			seen <- body
			return program.Outcome{Decisions: map[int]program.Decision{0: {Retry: body == "bad"}}}, nil
		}}
}

func post(body string) []Posting {
	return []Posting{{Message: program.Message{Type: "text", Text: body}}}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestAFullDeadLetterQueueHoldsUpNoOtherMessage(t *testing.T) {
	slowtest.Only(t)
	synctest.Test(t, func(t *testing.T) {
		seen := make(chan string, 100)
		p := newProcess(seen)
		dead := actortest.New[*queue](t, NewClass(p), "dead")
		setBytes := func(n int) {
			check(t, dead.Inside(t.Context(), func(_ context.Context, q *queue) error {
				q.head.Bytes = n
				return nil
			}))
		}
		setBytes(MaxBacklogBytes)
		check(t, stores.Change(t.Context(), dead.Object(binding.ClassQueue, "jobs"), "Send",
			slices.Concat(post("bad"), post("good")), nil))
		count := func(name string) int {
			var b program.Backlog
			check(t, dead.Object(binding.ClassQueue, name).Call(t.Context(), "Measure", nil, &b))
			return b.Count
		}
		dead.Advance(5 * time.Minute)
		s := p.ListStatus()[1].Queue
		if len(seen) != 2 || count("jobs") != 1 || !strings.Contains(s.DeadLetterError, "limit") {
			t.Errorf("after %d deliveries, the status is %+v", len(seen), s)
		}
		setBytes(0)
		dead.Advance(2 * time.Minute)
		if all := p.ListStatus(); count("dead") != 1 || count("jobs") != 0 ||
			*all[1].Queue != (trigger.QueueStatus{}) {
			t.Errorf("got %+v and %+v", all[0].Queue, all[1].Queue)
		}
	})
}

func TestAMessageFromAWrongClockIsDelivered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		seen := make(chan string, 100)
		jobs := actortest.New[*queue](t, NewClass(newProcess(seen)), "jobs")
		check(t, jobs.Inside(t.Context(), func(ctx context.Context, q *queue) error {
			return q.addMessages(ctx, post("a"), time.Now().AddDate(1, 0, 0).UnixMilli())
		}))
		check(t, jobs.Call(t.Context(), binding.ReloadMethod, nil, nil))
		jobs.Advance(time.Minute)
		if len(seen) != 1 {
			t.Errorf("got %d deliveries, want 1", len(seen))
		}
	})
}

func TestFullDisksCostAMessageNoRetry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var attempts []int
		p := newProcess(nil)
		p.Run = func(_ context.Context, _ *program.Program,
			e *program.Event) (out program.Outcome, _ error) {
			if attempts = append(attempts, e.Messages[0].Attempts); len(attempts) < 3 {
				out.Failure = errors.New("Error: cannot add data: " + seam.NoSpace)
			}
			return out, nil
		}
		jobs := actortest.New[*queue](t, NewClass(p), "jobs")
		check(t, stores.Change(t.Context(), jobs, "Send", post("a"), nil))
		jobs.Advance(time.Minute)
		if !slices.Equal(attempts, []int{1, 1, 1}) {
			t.Errorf("the consumer saw the attempts %v", attempts)
		}
	})
}
