package stores_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/workers/stores"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// tally counts the writes that it has applied.
type tally struct {
	storage *actor.Storage
	ledger  *stores.Ledger
}

type addition struct {
	ReplyBytes int
	Fail, Sync bool
}

func (o *tally) Count(ctx context.Context) (n int, err error) {
	_, err = o.storage.Get(ctx, "n", &n)
	return n, err
}

func (o *tally) Add(ctx context.Context, w stores.Write[addition]) (string, error) {
	return stores.Apply(ctx, o.ledger, w, func(ctx context.Context, a addition) (string, error) {
		n, err := o.Count(ctx)
		if err == nil {
			err = o.storage.Put(ctx, "n", n+1)
		}
		if err == nil && a.Sync {
			err = o.storage.Sync(ctx)
		}
		if err == nil && a.Fail {
			err = actor.Fail("refused", "100 %% wrong")
		}
		return strings.Repeat("x", a.ReplyBytes), err
	})
}

type rig struct {
	*actortest.Object[*tally]
	t *testing.T
}

func withTally(t *testing.T, test func(*testing.T, rig)) {
	class := actor.Define("Tally", func(_ context.Context, s *actor.State) (*tally, error) {
		return &tally{s.Storage(), stores.NewLedger(s.Storage())}, nil
	}, actor.Internal())
	synctest.Test(t, func(t *testing.T) { test(t, rig{actortest.New[*tally](t, class, "a"), t}) })
}

func (r rig) add(times int, a addition) {
	r.t.Helper()
	for range times {
		if err := stores.Change(r.t.Context(), r, "Add", a, nil); err != nil {
			r.t.Fatal(err)
		}
	}
}

func (r rig) wantCount(want int) {
	r.t.Helper()
	var got int
	if err := stores.Read(r.t.Context(), r, "Count", nil, &got); err != nil || got != want {
		r.t.Fatalf("%d writes were applied (%v), want %d", got, err, want)
	}
}

// lossy reports a lost connection for its first calls. It passes their arguments to lose.
type lossy struct {
	actor.Ref
	calls int
	lose  func(arg actor.Raw)
}

func (l *lossy) Start(ctx context.Context, method string, arg any,
	opts ...actor.CallOption) *actor.Pending {
	if l.calls--; l.calls < 0 {
		return l.Ref.Start(ctx, method, arg, opts...)
	}
	encoded, _ := actor.Marshal(arg)
	l.lose(encoded)
	return hosting.NewPending(l)
}

func (*lossy) Wait(context.Context, any) error {
	return &actor.Error{Code: actor.CodeUnreachable, Outcome: actor.MayHaveRun, Retryable: true}
}

// loseReply makes a write whose first attempt runs. The store moves before the retry.
func (r rig) loseReply(a addition, meanwhile func()) (reply string, err error) {
	err = stores.Change(r.t.Context(), &lossy{r, 1, func(arg actor.Raw) {
		_ = r.Call(r.t.Context(), "Add", arg, nil)
		meanwhile()
		r.Move()
	}}, "Add", a, &reply)
	return reply, err
}

func TestRetryGetsTheFirstResult(t *testing.T) {
	withTally(t, func(t *testing.T, r rig) {
		if got, err := r.loseReply(addition{ReplyBytes: 2}, func() {}); got != "xx" || err != nil {
			t.Errorf("a reply: got %q, %v", got, err)
		}
		_, err := r.loseReply(addition{Fail: true}, func() {})
		if !errors.Is(err, actor.Fail("refused", "")) || !strings.Contains(err.Error(), "100 % wr") {
			t.Errorf("a refusal: got %v", err)
		}
		_, err = r.loseReply(addition{ReplyBytes: 257 << 10}, func() {})
		if !errors.Is(err, actor.ErrNotStored) {
			t.Errorf("a large reply: got %v", err)
		}
		r.wantCount(3)
	})
}

func TestCallsSurviveAMoveAtAnyPoint(t *testing.T) {
	withTally(t, func(t *testing.T, r rig) {
		for n := 1; n <= 8; n++ {
			r.MoveAt(n)
			r.add(1, addition{})
			r.MoveAt(1)
			r.wantCount(n)
		}
		r.FailCommit()
		r.add(1, addition{})
		r.wantCount(9)
	})
}

func TestInterruptedWriteDoesNotRunAgain(t *testing.T) {
	withTally(t, func(t *testing.T, r rig) {
		interrupted := false
		for n := 1; n <= 10; n++ {
			r.Evict()
			r.MoveAt(n)
			err := stores.Change(t.Context(), r, "Add", addition{Sync: true}, nil)
			interrupted = interrupted || errors.Is(err, actor.ErrInterrupted)
			r.MoveAt(0)
			r.wantCount(n)
		}
		if !interrupted {
			t.Error("no move came after the Sync")
		}
	})
}

func TestRetryOfAForgottenWriteFails(t *testing.T) {
	for _, c := range []struct {
		writes, replyBytes int
		forgotten          bool
	}{{1023, 0, false}, {slowtest.Pick(1024, 5000), 0, true}, {7, 200 << 10, true}} {
		withTally(t, func(t *testing.T, r rig) {
			_, err := r.loseReply(addition{}, func() {
				r.add(c.writes, addition{ReplyBytes: c.replyBytes})
			})
			e, failed := errors.AsType[*actor.Error](err)
			if failed != c.forgotten || failed && e.Outcome != actor.MayHaveRun {
				t.Errorf("after %d writes: got %v", c.writes, err)
			}
			r.wantCount(1 + c.writes)
			if records := len(r.Stored()) - 1; records > 1024 || records*c.replyBytes > 1280<<10 {
				t.Errorf("the ledger has %d records with %d bytes each", records, c.replyBytes)
			}
		})
	}
}

func TestFirstAttemptDoesNotRunAfterItsRetry(t *testing.T) {
	withTally(t, func(t *testing.T, r rig) {
		var late actor.Raw
		delaying := &lossy{r, 1, func(arg actor.Raw) { late = arg }}
		if err := stores.Change(t.Context(), delaying, "Add", addition{}, nil); err != nil {
			t.Fatal(err)
		}
		// The clock stands still, so the last of these look like late attempts too.
		r.add(10, addition{ReplyBytes: 200 << 10})
		if err := r.Call(t.Context(), "Add", late, nil); err == nil {
			t.Error("the late attempt was not refused")
		}
		r.wantCount(11)
	})
}

func TestRetriesEnd(t *testing.T) {
	withTally(t, func(t *testing.T, r rig) {
		err := stores.Read(t.Context(), &lossy{r, 10, func(actor.Raw) {}}, "Count", nil, nil)
		if !errors.Is(err, actor.ErrUnreachable) {
			t.Errorf("got %v", err)
		}
	})
}

func TestCallsDropTheVisitor(t *testing.T) {
	withTally(t, func(t *testing.T, r rig) {
		ctx := actor.WithCaller(t.Context(), actor.Principal{Name: "ann"})
		if err := r.Call(ctx, "Count", nil, nil); !errors.Is(err, actor.ErrUnknownClass) {
			t.Errorf("the visitor's own call: got %v", err)
		}
		if err := stores.Read(ctx, r, "Count", nil, nil); err != nil {
			t.Error(err)
		}
	})
}
