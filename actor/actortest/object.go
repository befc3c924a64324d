package actortest

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/store/shard"
)

// Object is one object of a class whose constructor returns a T, together with its test
// environment. It is an actor.Ref: calls reach the object as in a cluster, encoded, through its
// mailbox and its output gate. Use the other methods only on the test's goroutine.
type Object[T any] struct {
	*ref
	w *world
}

var _ actor.Ref = (*Object[int])(nil)

// world is the environment that one New makes.
type world struct {
	t testing.TB
	s *theShard
	c config // of the build that runs the objects

	ctx context.Context // ends with the test
	end context.CancelFunc

	gateways map[actor.ID]*gateway // hold the WebSockets; guarded by the shard's lock
	sockets  uint64                // the number of the newest gateway
}

func (w *world) host() *host.Host { return w.s.h.Load() }

// Option configures New and Update.
type Option func(*config)

type config struct {
	classes []actor.Class
	app     []actor.Class // of WithApp
	host    host.Options
}

// With adds classes whose objects the first one calls.
func With(classes ...actor.Class) Option {
	return func(c *config) { c.classes = append(c.classes, classes...) }
}

// Logger sends the log of the objects to l. By default it goes to the test's log.
func Logger(l *slog.Logger) Option { return func(c *config) { c.host.Logger = l } }

// New makes an object of class c that has stored nothing yet. The object becomes active with its
// first event, and ends with the test. T must be what the class's constructor returns.
func New[T any](t testing.TB, c actor.Class, key string, opts ...Option) *Object[T] {
	t.Helper()
	o := config{classes: []actor.Class{c}}
	o.host.Logger = slog.New(slog.NewTextHandler(t.Output(), nil))
	o.host.Skim = skim
	o.apply(opts)
	w := &world{t: t, s: newShard()}
	o.host.Objects = func(id actor.ID) actor.Ref { return &ref{w, id} }
	o.host.Find = w.find
	h, err := host.New(o.classes, o.host)
	if err != nil {
		close(w.s.work)
		t.Fatalf("actortest: %v", err)
	}
	w.c = o
	w.ctx, w.end = context.WithCancel(context.Background())
	w.s.h.Store(h)
	w.s.open()
	t.Cleanup(w.close)
	id := actor.ID{Class: c.Name(), Key: key}
	if err := id.Validate(); err != nil {
		t.Fatalf("actortest: %v", err)
	}
	return &Object[T]{&ref{w, id}, w}
}

// closeTime is how long the end of the test waits for events that still run.
const closeTime = 5 * time.Second

func (w *world) close() {
	w.s.release()
	w.s.mu.Lock()
	w.s.over = true // from now on, calls that are refused are not delivered again
	w.s.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), closeTime)
	defer cancel()
	if err := w.host().Close(ctx); err != nil {
		w.t.Errorf("actortest: at the end of the test: %v", err)
	}
	w.end()
	w.s.close()
}

// Object returns a reference to another object of the same test.
func (o *Object[T]) Object(class, key string) actor.Ref {
	return &ref{o.w, actor.ID{Class: class, Key: key}}
}

// Inside runs fn as an event of the object, with the value that its constructor returned. Use it to
// inspect or change the object's memory. Storage works with fn's context. Inside returns the error
// of fn, or one that says why fn could not run.
//
// Unlike in a method, a PutMany fails if it would be the first write to outgrow the batch.
func (o *Object[T]) Inside(ctx context.Context,
	fn func(ctx context.Context, object T) error) error {
	o.w.t.Helper()
	c := o.start(ctx, "Inside", nil)
	c.Visit = func(ctx context.Context, object any) error {
		v, ok := object.(T)
		if !ok {
			return fmt.Errorf("actortest: the constructor of class %s returns a %T: use that as "+
				"the type argument of New, not %T",
				o.id.Class, object, v)
		}
		return fn(ctx, v)
	}
	return c.send(o.w).Wait(ctx, nil)
}

// Active reports whether the object is in memory.
func (o *Object[T]) Active() bool { return o.w.host().Active(0, o.id) }

// Evict drops the object from memory, as if it had been idle for long. If an event is in progress,
// or a write is held back, it fails the test.
func (o *Object[T]) Evict() {
	o.w.t.Helper()
	o.waitIdle()
	if o.Active() && !o.w.host().Evict(0, o.id) {
		o.w.t.Fatalf("actortest: %v cannot be evicted: an event is running, or its writes are "+
			"held back",
			o.id)
	}
}

// Move moves all objects of the test to another machine at once. Events in progress fail when they
// next use storage or reply. Later events run on new activations, which see what was durable.
func (o *Object[T]) Move() {
	o.w.s.move()
	o.waitIdle()
}

// SetRestored sets what State.Restored returns for all objects of the test, as a restore of the
// cluster at that time does. It also moves them. What they have stored stays.
func (o *Object[T]) SetRestored(at time.Time) {
	s := o.w.s
	s.mu.Lock()
	s.data.apply(shard.Write{Key: shard.RestoredKey(), Value: shard.AppendRestored(nil, at),
		Delete: at.IsZero()})
	s.mu.Unlock()
	o.Move()
}

// MoveAt calls Move just before the n-th access to storage from now, by any object. MoveAt(0)
// cancels that.
func (o *Object[T]) MoveAt(n int) {
	o.w.s.mu.Lock()
	defer o.w.s.mu.Unlock()
	o.w.s.faults.moveAt = n
}

// FailCommit loses the next batch, as if the machine died before it was replicated. Callers learn
// that their call may have run, and all objects move.
func (o *Object[T]) FailCommit() {
	o.w.s.mu.Lock()
	defer o.w.s.mu.Unlock()
	o.w.s.faults.failCommit = true
}

// Hold keeps all writes from becoming durable until Release. Replies and calls that depend on them
// wait.
func (o *Object[T]) Hold() {
	o.w.s.mu.Lock()
	defer o.w.s.mu.Unlock()
	o.w.s.held = true
}

// Release ends Hold.
func (o *Object[T]) Release() { o.w.s.release() }

// Stored returns what the object has stored durably, by key.
func (o *Object[T]) Stored() map[string]actor.Value {
	prefix := string(shard.ObjectPrefix(o.id.Class, o.id.Key))
	o.w.s.mu.Lock()
	defer o.w.s.mu.Unlock()
	out := make(map[string]actor.Value)
	for k, v := range o.w.s.data.all() {
		if key, ok := strings.CutPrefix(k, prefix); ok {
			out[key] = hosting.NewValue(v)
		}
	}
	return out
}

// Advance lets d pass. Alarms, schedules, messages and expiries that are due meanwhile take
// effect. It needs virtual time.
func (o *Object[T]) Advance(d time.Duration) {
	o.w.t.Helper()
	if !bubble() {
		o.w.t.Fatal("actortest: Advance needs virtual time: run the test in synctest.Test")
	}
	time.Sleep(d)
	synctest.Wait()
}

// NextAlarm returns when the object's alarm fires next, which may be a retry after a failure. ok is
// false if no alarm is set.
func (o *Object[T]) NextAlarm() (at time.Time, ok bool) {
	o.waitIdle()
	o.w.s.mu.Lock()
	defer o.w.s.mu.Unlock()
	for k := range o.w.s.data.all() {
		if ms, class, key, found := shard.ParseAlarmKey([]byte(k)); found && class == o.id.Class &&
			key == o.id.Key && ms != shard.FailedDue {
			return time.UnixMilli(ms), true
		}
	}
	return time.Time{}, false
}

// FailedAlarm returns the text of the last error if the object's alarm has been set aside.
func (o *Object[T]) FailedAlarm() (failure string, ok bool) {
	o.waitIdle()
	o.w.s.mu.Lock()
	defer o.w.s.mu.Unlock()
	key := string(alarm.RecordKey(o.id))
	for k, v := range o.w.s.data.all() {
		if k == key {
			rec, _ := alarm.DecodeRecord(v)
			return rec.Error, rec.IsFailed()
		}
	}
	return "", false
}

// FireAlarm lets time pass until the object's alarm fires. It then waits until the handler ends, or
// needs more time. It needs virtual time, and fails the test if no alarm is set.
func (o *Object[T]) FireAlarm() {
	o.w.t.Helper()
	at, ok := o.NextAlarm()
	if !ok {
		o.w.t.Fatalf("actortest: %v has no alarm set", o.id)
	}
	o.Advance(max(time.Until(at), 0))
}

// waitIdle waits, in virtual time, until every goroutine is blocked.
func (o *Object[T]) waitIdle() { bubble() }

// bubble reports whether time is virtual. If so, it first waits until all goroutines are blocked.
func bubble() (virtual bool) {
	defer func() {
		if recover() != nil {
			virtual = false
		}
	}()
	synctest.Wait()
	return true
}
