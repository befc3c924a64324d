package flow_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/flow"
)

// Book serves as Seller and as Lot.
type Book struct{ s *actor.State }

func NewBook(_ context.Context, s *actor.State) (*Book, error) { return &Book{s}, nil }

func (b *Book) Add(ctx context.Context, n int64) (int64, error) {
	switch key := b.s.ID().Key; {
	case key == "frozen" && n > 0:
		return 0, actor.Fail("frozen", "the account is frozen")
	case key == "slow" && n > 0:
		time.Sleep(10 * time.Second)
	}
	had, _, err := actor.Get[int64](ctx, b.s.Storage(), "n")
	if err != nil {
		return 0, err
	}
	return had + n, b.s.Storage().Put(ctx, "n", had+n)
}

func (b *Book) Settled(ctx context.Context, how string) error {
	all, err := b.How(ctx)
	if err != nil {
		return err
	}
	return b.s.Storage().Put(ctx, "how", append(all, how))
}

func (b *Book) How(ctx context.Context) ([]string, error) {
	how, _, err := actor.Get[[]string](ctx, b.s.Storage(), "how")
	return how, err
}

// Print adds one, and returns n bytes.
func (b *Book) Print(ctx context.Context, n int) ([]byte, error) {
	_, err := b.Add(ctx, 1)
	return make([]byte, n), err
}

func (*Book) Refuse(_ context.Context, app string) error { return actor.Fail(app, "no") }
func (*Book) Echo(_ context.Context, v any) (any, error) { return v, nil }

func seller(key string) actor.ID { return actor.ID{Class: "Seller", Key: key} }

// run is a run under test.
type run struct {
	*actortest.Object[any]
	t *testing.T

	mu  sync.Mutex
	ran []string
	log strings.Builder
}

func (r *run) Write(line []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.log.Write(line)
}

func (r *run) logged() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.log.String()
}

// try calls a method that says whether it has counted. It does not wait for a pass.
func (r *run) try(method string, arg any, want bool) {
	r.t.Helper()
	if got, err := actor.Call[bool](r.t.Context(), r, method, arg); got != want || err != nil {
		r.t.Fatalf("%s(%v) = %v, %v; want %v", method, arg, got, err, want)
	}
}

func newRun(t *testing.T, c actor.Class) *run { return new(run).begin(t, c) }

func (r *run) begin(t *testing.T, c actor.Class) *run {
	r.t, r.Object = t, actortest.New[any](t, c, "a",
		actortest.Logger(slog.New(slog.NewTextHandler(r, nil))),
		actortest.With(actor.Define("Seller", NewBook), actor.Define("Lot", NewBook)))
	return r
}

// code is a flow that can note what it does.
type code func(r *run, f *flow.Flow) error

func (r *run) class(version int, fn code, opts ...actor.ClassOption) actor.Class {
	return flow.Define("F", version, func(f *flow.Flow, _ int) error { return fn(r, f) }, opts...)
}

// with runs a test in virtual time, with a run that has not started.
func with(t *testing.T, fn code, test func(*run), opts ...actor.ClassOption) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := new(run)
		test(r.begin(t, r.class(1, fn, opts...)))
	})
}

// started is with for a run that has started.
func started(t *testing.T, fn code, test func(*run), opts ...actor.ClassOption) {
	t.Helper()
	with(t, fn, func(r *run) { r.call("Start", 0); test(r) }, opts...)
}

func (r *run) release(version int, fn code) {
	r.Object = actortest.Update[any](r.Object, r.class(version, fn))
}

// note notes that something has run, and returns how often it has.
func (r *run) note(what string) (n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ran = append(r.ran, what)
	for _, s := range r.ran {
		if s == what {
			n++
		}
	}
	return n
}

func (r *run) notes() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.ran)
}

// do is a step that notes its name.
func (r *run) do(f *flow.Flow, name string) error {
	return f.Do(name, func(context.Context) error { r.note(name); return nil })
}

// take is a step that takes some time, and then returns err.
func (r *run) take(f *flow.Flow, name string, d time.Duration, err error,
	opts ...flow.Option) error {
	return f.Do(name, func(ctx context.Context) error {
		r.note(name)
		select {
		case <-time.After(d):
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}, opts...)
}

func (r *run) call(method string, arg any) {
	r.t.Helper()
	if err := r.Call(r.t.Context(), method, arg, nil); err != nil {
		r.t.Fatalf("%s: %v", method, err)
	}
	r.Advance(0)
}

func (r *run) status() flow.Status {
	r.t.Helper()
	s, err := actor.Call[flow.Status](r.t.Context(), r, "Status", nil)
	if err != nil {
		r.t.Fatalf("Status: %v", err)
	}
	return s
}

func (r *run) balance(key string) int64 {
	r.t.Helper()
	n, err := actor.Call[int64](r.t.Context(), r.Object.Object("Seller", key), "Add", 0)
	if err != nil {
		r.t.Fatal(err)
	}
	return n
}

// after lets d pass, and checks the state, the step, a part of the error, and what has run so far.
func (r *run) after(d time.Duration, state, step, text, ran string) {
	r.t.Helper()
	r.Advance(d)
	s, got := r.status(), strings.Join(r.notes(), " ")
	if s.State != state || s.Step != step || !strings.Contains(s.Error, text) ||
		text == "" && s.Error != "" || got != ran {
		r.t.Fatalf("%+v, ran %q;\nwant %s at %q with %q, ran %q", s, got, state, step, text, ran)
	}
}

var errDown = errors.New("the service is down")

func named(err error, app string) bool { return errors.Is(err, actor.Fail(app, "")) }
