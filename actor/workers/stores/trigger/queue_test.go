package trigger_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/stores"
	"github.com/ringfence/ringfence/actor/workers/stores/queue"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// consumerCode notes each batch, and does what the bodies say.
const consumerCode = `async queue({ queue, messages }) {
	note(messages.map(m => m.body.slice(0, 5) + m.attempts))
	for (const m of queue === "jobs" ? messages : []) {
		if (m.body === "ack") m.ack()
		if (m.body === "later" && m.attempts === 1) m.retry({ delaySeconds: 100 })
		if (m.body === "slow") await scheduler.wait(60e3)
		if (m.body === "leak") this.fetch()
		if (m.body.startsWith("throw")) throw new Error("broken")
	}
},
fetch() { for (const all = []; ;) all.push(new Uint8Array(4 << 20)) }`

func consume(name, settings string) binding.Binding {
	return binding.Binding{Kind: binding.Consumer, Target: name, Props: "{" + settings + "}"}
}

func post(delay int, bodies ...string) (w stores.Write[[]queue.Posting]) {
	for _, body := range bodies {
		w.Arg = append(w.Arg,
			queue.Posting{Message: program.Message{Type: "text", Text: body}, Delay: delay})
	}
	return w
}

func (r *rig) send(delay int, bodies ...string) {
	r.t.Helper()
	r.call("RingfenceQueue/jobs", "Send", post(delay, bodies...), "count")
}

func (r *rig) isEmpty(name string) bool {
	return strings.Contains(r.Call("RingfenceQueue/"+name, "Measure", nil), `"count":0,`)
}

func (r *rig) checkEmpty() {
	r.t.Helper()
	r.call("RingfenceQueue/jobs", "Measure", nil, `{"bytes":0,"count":0,"oldest":0}`)
}

func TestAQueueBatchesDelaysAndRetries(t *testing.T) {
	runRig(t, func(r *rig) {
		r.deploy(consumerCode, consume("dead", ""), consume("jobs",
			`"max_batch_size": 3, "max_retries": 1, "retry_delay": 20, "dead_letter_queue": "dead"`))
		r.send(60, "z")
		r.send(0, "a", "b")
		r.expect(4*time.Second, "")
		r.send(0, "c", "d")
		r.expect(0, "a1,b1,c1")
		r.expect(5*time.Second, "d1")
		r.expect(50*time.Second, "")
		r.expect(6*time.Second, "z1")

		r.send(0, "ack", "later", "throw")
		r.expect(19*time.Second, "ack1,later1,throw1")
		r.expect(80*time.Second, "throw2 throw1")
		r.expect(10*time.Second, "later2")

		r.send(0, "slow", "a", "b")
		r.expect(0, "slow1,a1,b1")
		r.send(0, "c", "d", "e")
		r.call("RingfenceQueue/jobs", binding.ReloadMethod, nil, "null")
		r.call("RingfenceQueue/jobs", "Deliver", nil, "only its schedule")
		r.expect(59*time.Second, "") // one batch at a time
		r.expect(time.Second, "c1,d1,e1")
		r.checkEmpty()
	})
}

func TestOnlyTheConsumersOwnFailuresUseUpRetries(t *testing.T) {
	slowtest.Only(t)
	runRig(t, func(r *rig) {
		jobs := consume("jobs", `"max_retries": 0, "max_batch_timeout": 0`)
		r.deploy(consumerCode, jobs)
		r.send(0, "ack", "slow")
		r.expect(0, "ack1,slow1")
		r.Move()
		r.expect(20*time.Second, "ack2,slow2")
		_, err := r.Runtime.Fetch(r.t.Context(), r.Source.Program.Load(),
			&js.Request{Method: "GET", URL: "http://test/"})
		if err == nil {
			r.t.Fatal("the neighbour has not broken the isolate")
		}
		r.expect(2*time.Minute, "slow3")

		r.send(0, "ack", "leak")
		r.expect(time.Minute, "ack1,leak1")
		r.call("RingfenceQueue/jobs", "ListAside", queue.Selection{}, `"text":"leak"`)
		r.call("RingfenceQueue/jobs", "DiscardAside", stores.Write[queue.Selection]{}, "1")
		r.checkEmpty()

		r.deploy("", jobs)
		r.send(0, "a")
		r.expect(20*time.Minute, "")
		for range 10 {
			r.expect(time.Minute, "")
			if s := r.findStatus("jobs").Queue; !strings.Contains(s.LastError, "no handler queue") {
				r.t.Fatalf("the status is %+v", s)
			}
		}
		r.deploy(consumerCode, jobs)
		r.expect(0, "a1") // no handler has seen it before
		r.checkEmpty()
	})
}

func TestAQueueWithoutAConsumerKeepsAndReportsItsMessages(t *testing.T) {
	runRig(t, func(r *rig) {
		r.send(0, "a")
		r.Move()
		r.expect(10*time.Minute, "")
		if s := r.findStatus("jobs").Queue; s.Due.IsZero() || time.Since(s.Due) < 10*time.Minute {
			r.t.Errorf("the status is %+v", s)
		}
		r.call("RingfenceQueue/jobs", "Measure", nil, `"count":1,`)
		r.deploy(consumerCode, consume("jobs", ""))
		r.expect(0, "a1")
	})
}

func TestAMoveAtAnyWriteLosesNoDeadLetter(t *testing.T) {
	slowtest.Only(t)
	for n := 1; n <= 40; n++ {
		runRig(t, func(r *rig) {
			r.deploy(consumerCode, consume("jobs", `"max_retries": 1, "dead_letter_queue": "dead"`))
			r.send(0, "throw")
			r.MoveAt(n)
			r.Advance(5 * time.Minute)
			if r.isEmpty("dead") || !r.isEmpty("jobs") {
				r.t.Errorf("after a move at %d, the message is not a dead letter", n)
			}
		})
	}
}

func TestTheLargestBatchFitsIntoADeadLetterQueue(t *testing.T) {
	slowtest.Only(t)
	runRig(t, func(r *rig) {
		r.deploy(consumerCode, consume("jobs",
			`"max_batch_size": 100, "max_retries": 0, "dead_letter_queue": "dead"`))
		for range 100 {
			r.send(0, strings.Repeat("throw", 128_000/5))
		}
		r.Advance(time.Minute)
		r.call("RingfenceQueue/dead", "Measure", nil, `"count":100,`)
	})
}

func TestAMessageThatAlwaysBreaksTheIsolateBecomesADeadLetter(t *testing.T) {
	slowtest.Only(t)
	runRig(t, func(r *rig) {
		r.deploy(consumerCode, consume("dead", ""),
			consume("jobs", `"max_retries": 2, "dead_letter_queue": "dead"`))
		r.send(0, "ack", "leak")
		r.expect(time.Minute, "ack1,leak1 leak2 leak3 leak1")
		r.checkEmpty()
	})
}

func TestAMessageThatIsAlwaysInterruptedStepsAsideButIsNotDeleted(t *testing.T) {
	slowtest.Only(t)
	keepers := map[string]string{`"dead_letter_queue": "dead"`: "dead", "": "jobs"}
	for settings, keeper := range keepers {
		runRig(t, func(r *rig) {
			// As if the handler fetched a page of its own Worker, which breaks their isolate.
			r.process.Run = func(ctx context.Context, p *program.Program,
				e *program.Event) (program.Outcome, error) {
				defer time.AfterFunc(time.Second, func() {
					_, _ = r.Runtime.Fetch(ctx, p, &js.Request{Method: "GET",
						URL: fmt.Sprint("http://test/", time.Now().Unix())})
				}).Stop()
				return r.Runtime.Event(ctx, p, e)
			}
			r.deploy(consumerCode, consume("jobs", settings))
			r.send(0, "slow")
			r.Advance(25 * time.Minute)
			r.call("RingfenceQueue/"+keeper, "Measure", nil, `"count":1,`)
			aside := r.Call("RingfenceQueue/jobs", "ListAside", queue.Selection{})
			if strings.Contains(aside, `"text":"slow"`) != (keeper == "jobs") {
				t.Errorf("the queue has set aside %s", aside)
			}
		})
	}
}

func TestBatchesThatOverfillTheirIsolateTogetherAreAllDelivered(t *testing.T) {
	slowtest.Only(t)
	runRig(t, func(r *rig) {
		r.deploy(`async queue() {
			const held = new Uint8Array(2 << 20).fill(1)
			await scheduler.wait(5000)
			return held.length
		}`, consume("jobs", `"max_batch_size": 1, "max_concurrency": 250`))
		for range 3 {
			r.send(0, slices.Repeat([]string{"a"}, 100)...)
		}
		r.Advance(20 * time.Minute)
		r.checkEmpty()
	})
}
