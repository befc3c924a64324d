package queue

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/stores"
	"github.com/ringfence/ringfence/actor/workers/stores/trigger"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

// rig has the queue "jobs" in virtual time. Its consumer does what the words of each body say: a
// duration waits, "throw" fails, "retry" asks for a retry, and "crash" interrupts all batches.
// "crowded" and "overloaded" fail for a cause outside of the message.
type rig struct {
	*actortest.Object[*queue]
	t       *testing.T
	process *trigger.Process

	mu            sync.Mutex
	stable        []*program.Program
	blocked       chan struct{} // holds up the next ListStable
	deployments   int
	delay         time.Duration // of the update
	isFixed       bool          // the consumer ignores the words
	life          context.Context
	crash         context.CancelFunc
	begun, done   []string // bodies
	running, peak int
}

func runRig(t *testing.T, settings string, test func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.Object = actortest.New[*queue](t, NewClass(r.process), "jobs")
		r.deploy(settings)
		test(r)
		r.change(func() { r.isFixed = true; r.crash() })
	})
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t}
	r.life, r.crash = context.WithCancel(t.Context())
	r.process = &trigger.Process{Table: r, Run: r.consume}
	return r
}

func (r *rig) change(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

func (r *rig) Refresh(context.Context) error { return nil }

func (r *rig) ListStable() (all []*program.Program) {
	var blocked chan struct{}
	r.change(func() { all, blocked, r.blocked = r.stable, r.blocked, nil })
	if blocked != nil {
		<-blocked
	}
	return all
}

func (r *rig) FindUpdate(string) (u program.Update) {
	r.change(func() { u.Delay = r.delay })
	return u
}

// deploy makes a new version. Batches have one message, unless the settings say otherwise.
func (r *rig) deploy(settings string) {
	r.change(func() {
		r.deployments++
		props := strings.TrimSuffix(`"max_batch_size": 1, "max_batch_timeout": 0,`+settings, ",")
		r.stable = []*program.Program{{Worker: "app", Version: fmt.Sprint(r.deployments),
			External: []binding.Binding{{Kind: binding.Consumer, Target: "jobs",
				Props: "{" + props + "}"}}}}
	})
	if r.Object != nil {
		check(r.t, r.Call(r.t.Context(), binding.ReloadMethod, nil, nil))
	}
}

func (r *rig) consume(ctx context.Context, _ *program.Program,
	e *program.Event) (program.Outcome, error) {
	out := program.Outcome{Decisions: map[int]program.Decision{}}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var isFixed bool
	var bodies []string
	for _, m := range e.Messages {
		bodies = append(bodies, m.Text)
	}
	r.change(func() {
		context.AfterFunc(r.life, cancel)
		r.begun, isFixed = append(r.begun, bodies...), r.isFixed
		r.running++
		r.peak = max(r.peak, r.running)
	})
	defer r.change(func() { r.running-- })
	for i, body := range bodies {
		for word := range strings.FieldsSeq(body) {
			switch d, _ := time.ParseDuration(word); {
			case isFixed:
			case d > 0 && sleep.For(ctx, d) != nil:
				return out, ctx.Err()
			case word == "retry":
				out.Decisions[i] = program.Decision{Retry: true, Delay: -1}
			case word == "throw":
				out.Failure = errors.New("Error: broken")
				return out, nil
			case word == "crowded", word == "overloaded":
				out.Failure = errors.New(word)
				out.IsCrowded, out.IsTransient = word == "crowded", word == "overloaded"
				return out, nil
			case word == "crash":
				r.change(func() {
					r.crash()
					r.life, r.crash = context.WithCancel(r.t.Context())
				})
				return out, errors.New("the isolate has ended")
			}
		}
	}
	r.change(func() { r.done = append(r.done, bodies...) })
	return out, nil
}

func (r *rig) send(bodies ...string) {
	r.t.Helper()
	for part := range slices.Chunk(bodies, maxBatch) {
		var all []Posting
		for _, body := range part {
			all = append(all, post(body)...)
		}
		r.write("Send", all, nil)
	}
}

func (r *rig) write(method string, arg, reply any) {
	r.t.Helper()
	check(r.t, stores.Change(r.t.Context(), r, method, arg, reply))
}

// expect lets time pass, and compares the bodies whose delivery has begun since the last call.
func (r *rig) expect(d time.Duration, want ...string) {
	r.t.Helper()
	r.Advance(d + 10*time.Millisecond)
	var got []string
	r.change(func() { got, r.begun = r.begun, nil })
	if !slices.Equal(got, want) {
		r.t.Fatalf("got the deliveries %q, want %q", got, want)
	}
}

// wantLeft compares the backlog, and checks that the counts agree with the records.
func (r *rig) wantLeft(want int) {
	r.t.Helper()
	var left program.Backlog
	check(r.t, r.Call(r.t.Context(), "Measure", nil, &left))
	kinds := map[string]int{}
	for key := range r.Stored() {
		kind, _, _ := strings.Cut(key, "/")
		kinds[kind]++
	}
	if left.Count != want || kinds["m"] != want || kinds["t"]+kinds["aside"] != want ||
		want == 0 && left.Bytes != 0 {
		r.t.Fatalf("the backlog is %+v with the records %v, want %d messages", left, kinds, want)
	}
}

// wantOnlyAside is wantLeft for a queue that has set all its messages aside.
func (r *rig) wantOnlyAside(want int) {
	r.t.Helper()
	r.wantLeft(want)
	if s := r.readStatus(); s.SetAside != want {
		r.t.Fatalf("the status is %+v, want %d messages set aside", s, want)
	}
}

// status is all that doctor learns of a queue.
type status struct {
	trigger.QueueStatus
	Backlog
}

func (r *rig) readStatus() status {
	r.t.Helper()
	stored := r.Stored()
	b, err := ReadBacklog(r.process, func(key string) ([]byte, error) {
		if value, ok := stored[key]; ok {
			return hosting.SharedBytes(value), nil
		}
		return nil, nil
	})
	check(r.t, err)
	for _, s := range r.process.ListStatus() {
		if s.Key == "jobs" {
			return status{*s.Queue, b}
		}
	}
	return status{Backlog: b}
}

func repeat(body string, n int) []string { return slices.Repeat([]string{body}, n) }

// block keeps another queue from answering until release is called.
func (r *rig) block(name string) (release func()) {
	r.t.Helper()
	blocked := make(chan struct{})
	r.change(func() { r.blocked = blocked })
	r.Object.Object(binding.ClassQueue, name).Start(r.t.Context(), "Measure", nil)
	synctest.Wait()
	return func() { close(blocked) }
}
