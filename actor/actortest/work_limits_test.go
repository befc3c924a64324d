package actortest_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/internal/kit"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// mill is a class whose method Run each test fills in.
type mill struct {
	s    *actor.State
	test *millTest
	runs int // of this activation
}

type millBody func(ctx context.Context, m *mill) error

func (m *mill) Run(ctx context.Context) error {
	m.runs++
	m.test.runs.Add(1)
	return m.test.body(ctx, m)
}

func (m *mill) Alarm(ctx context.Context, _ actor.AlarmInfo) error { return m.Run(ctx) }
func (m *mill) Runs(context.Context) (int, error)                  { return m.runs, nil }

// Start lets Run run as an event of a kind.
func (m *mill) Start(ctx context.Context, kind string) error {
	switch kind {
	case "schedule":
		return m.s.Schedule(ctx, "run", actor.At(time.Now()), "Run", nil)
	case "message":
		return m.s.Send(ctx, m.s.ID(), "Run", nil, actor.ReplyTo("Replied", ""))
	}
	return m.s.Storage().SetAlarm(ctx, time.Now())
}

func (m *mill) Replied(context.Context, actor.Reply) error {
	m.test.replies.Add(1)
	return nil
}

type millBill struct {
	Number  int
	Padding []byte
}

func (m *mill) Bill(_ context.Context, b millBill) error {
	if m.test.down.Load() {
		return errors.New("down")
	}
	m.test.mu.Lock()
	defer m.test.mu.Unlock()
	m.test.billed[b.Number]++
	return nil
}

func (m *mill) send(ctx context.Context, key string, number, size int) error {
	return m.s.Send(ctx, actor.ID{Class: "Mill", Key: key}, "Bill",
		millBill{number, make([]byte, size)})
}

func (m *mill) count(ctx context.Context) error {
	n, _, err := actor.Get[int](ctx, m.s.Storage(), "count")
	return errors.Join(err, m.s.Storage().Put(ctx, "count", n+1))
}

// fill writes n MiB.
func (m *mill) fill(ctx context.Context, from, n int) (err error) {
	for i := from; i < from+n && err == nil; i++ {
		err = m.s.Storage().Put(ctx, fmt.Sprint(i), make([]byte, 1<<20))
	}
	return err
}

func (m *mill) transact(ctx context.Context, fn func(context.Context) error) error {
	return m.s.Storage().Transaction(ctx,
		func(ctx context.Context, _ *actor.Tx) error { return fn(ctx) })
}

type millTest struct {
	*actortest.Object[*mill]
	t             *testing.T
	body          millBody
	runs, replies atomic.Int32
	down          atomic.Bool

	mu     sync.Mutex
	billed map[int]int
	log    strings.Builder
}

func (x *millTest) Write(b []byte) (int, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.log.Write(b)
}

// eventBound is the bound on an event's writes, in bytes.
type eventBound int

const (
	usualBound eventBound = 0
	smallBound eventBound = 3 << 19 // beyond the first batch, so at most 8 MiB of fill fit
)

var withMill, runRetried = usualBound.withMill, usualBound.runRetried

func (b eventBound) withMill(t *testing.T, body millBody, test func(*millTest),
	opts ...actor.ClassOption) {
	synctest.Test(t, func(t *testing.T) {
		x := &millTest{t: t, body: body, billed: map[int]int{}}
		class := actor.Define("Mill", func(_ context.Context, s *actor.State) (*mill, error) {
			return &mill{s: s, test: x}, nil
		}, opts...)
		x.Object = actortest.New[*mill](t, class, "a", kit.BoundEvents(int(b)).(actortest.Option),
			actortest.Logger(slog.New(slog.NewTextHandler(x, nil))))
		test(x)
	})
}

// runRetried runs body for 10 seconds as each kind of event that is retried, and then check.
func (b eventBound) runRetried(t *testing.T, body millBody, check func(*millTest),
	opts ...actor.ClassOption) {
	for _, kind := range []string{"schedule", "message", "alarm"} {
		t.Run(kind, func(t *testing.T) {
			b.withMill(t, body, func(x *millTest) {
				x.start(kind, 10*time.Second)
				check(x)
			}, opts...)
		})
	}
}

func (x *millTest) start(kind string, d time.Duration) {
	if err := x.Call(x.t.Context(), "Start", kind, nil); err != nil {
		x.t.Fatal(err)
	}
	x.Advance(d)
}

func (x *millTest) want(what string, got, want int) {
	x.t.Helper()
	if got != want {
		x.t.Errorf("%s: %d, want %d", what, got, want)
	}
}

func (x *millTest) wantCount(want int) {
	x.t.Helper()
	var n int
	if v, ok := x.Stored()["count"]; ok {
		_ = v.Decode(&n)
	}
	x.want("the stored count", n, want)
}

func (x *millTest) wantMemory(runs int) {
	x.t.Helper()
	n, err := actor.Call[int](x.t.Context(), x, "Runs", nil)
	if err != nil {
		x.t.Fatal(err)
	}
	x.want("runs that the activation remembers", n, runs)
}

func (x *millTest) wantLogged(text string, times int) {
	x.t.Helper()
	x.mu.Lock()
	defer x.mu.Unlock()
	x.want("lines with "+text, strings.Count(x.log.String(), text), times)
}

func (x *millTest) wantBilled(n int) {
	x.t.Helper()
	x.mu.Lock()
	defer x.mu.Unlock()
	x.want("bills", len(x.billed), n)
	for number, times := range x.billed {
		if times != 1 {
			x.t.Fatalf("bill %d has come %d times", number, times)
		}
	}
}

func billAll(n int) millBody {
	return func(ctx context.Context, m *mill) (err error) {
		for i := 0; i < n && err == nil; i++ {
			err = m.send(ctx, fmt.Sprint(i), i, 0)
		}
		return err
	}
}

func TestRetriedMethodSendsPastTheCount(t *testing.T) {
	slowtest.Only(t)
	withMill(t, billAll(10_001), func(x *millTest) {
		x.start("message", time.Minute)
		x.wantBilled(10_001)
		x.want("replies", int(x.replies.Load()), 1)
		x.wantLogged("was synced", 0)
	}, actor.Atomic())
}

func TestRetriedMethodSendsManyBatches(t *testing.T) {
	slowtest.Only(t)
	withMill(t, billAll(100_000), func(x *millTest) {
		x.start("schedule", time.Minute)
		x.wantBilled(100_000)
	})
}

// The first attempt ends as by a crash. With a sync, its retry would count and bill again.
func TestRetriedMethodIsWholeAtAnySize(t *testing.T) {
	const bills = 200 // more than a batch holds
	runRetried(t, func(ctx context.Context, m *mill) error {
		err := errors.Join(m.count(ctx), m.fill(ctx, 0, 9))
		for i := 0; i < bills && err == nil; i++ {
			err = m.send(ctx, "b", i, 50<<10)
		}
		if m.test.runs.Load() == 1 {
			m.s.Abort(nil)
		}
		return err
	}, func(x *millTest) {
		x.wantCount(1)
		x.wantBilled(bills)
		x.want("keys", len(x.Stored()), 10)
		x.wantLogged("was synced", 0)
	})
}

func TestRetriedMethodSyncsAtTheBound(t *testing.T) {
	check := func(x *millTest) {
		x.want("keys", len(x.Stored()), 9)
		x.want("runs", int(x.runs.Load()), 1)
		x.wantLogged("was synced", 1)
	}
	smallBound.runRetried(t, func(ctx context.Context, m *mill) error {
		return m.fill(ctx, 0, 9)
	}, check)
	smallBound.runRetried(t, func(ctx context.Context, m *mill) (err error) {
		for i := 0; i < 9 && err == nil; i++ {
			err = m.transact(ctx, func(ctx context.Context) error { return m.fill(ctx, i, 1) })
		}
		return err
	}, check)
}

func TestRetriedMethodWaitsForRoomBeyondItsTime(t *testing.T) {
	slowtest.Only(t)
	const n = 45_000
	for _, kind := range []string{"schedule", "message", "alarm"} {
		var sent atomic.Int32
		withMill(t, func(ctx context.Context, m *mill) (err error) {
			for i := 0; i < n && err == nil; i++ {
				err = m.send(ctx, "b", i, 4<<10)
				sent.Add(1)
			}
			return err
		}, func(x *millTest) {
			x.down.Store(true)
			x.start(kind, time.Hour)
			if sent.Load() >= n {
				t.Errorf("%s: %d messages wait, which is past the bound", kind, sent.Load())
			}
			x.down.Store(false)
			x.Advance(time.Hour)
			x.wantBilled(n)
		})
	}
}

func TestFullSenderDoesNotWaitForItself(t *testing.T) {
	slowtest.Only(t)
	withMill(t, func(ctx context.Context, m *mill) (err error) {
		for i := 0; i < 28_000 && err == nil; i++ {
			err = m.send(ctx, "a", i, 4<<10)
		}
		return err
	}, func(x *millTest) {
		x.start("schedule", time.Hour)
		x.wantBilled(28_000)
	})
}

func wantNothingLeft(x *millTest) {
	if x.runs.Load() < 2 {
		x.t.Error("the method was not retried")
	}
	x.want("keys", len(x.Stored()), 0)
	x.wantBilled(0)
	x.wantMemory(0)
	x.wantLogged("wrote before its error", 0)
}

// writeThen counts, sends, and goes on with rest.
func writeThen(rest millBody) millBody {
	return func(ctx context.Context, m *mill) error {
		if err := errors.Join(m.count(ctx), m.send(ctx, "b", 0, 0)); err != nil {
			return err
		}
		return rest(ctx, m)
	}
}

func writeAndFail(err error) millBody {
	return writeThen(func(context.Context, *mill) error { return err })
}

func TestRefusedAttemptLeavesNothing(t *testing.T) {
	overfill := func(ctx context.Context, m *mill) error { return m.fill(ctx, 0, 9) }
	runRetried(t, writeThen(overfill), wantNothingLeft, actor.StorageLimit(1000))
	smallBound.runRetried(t, writeThen(overfill), wantNothingLeft, actor.Atomic())
	smallBound.runRetried(t, writeThen(func(ctx context.Context, m *mill) error {
		return m.transact(ctx, func(ctx context.Context) error { return overfill(ctx, m) })
	}), wantNothingLeft)
	runRetried(t, writeThen(func(ctx context.Context, m *mill) error {
		return fmt.Errorf("billing: %w", m.send(ctx, "b", 1, 65<<10))
	}), wantNothingLeft)
}

func TestOwnErrorKeepsWritesUnlessAtomic(t *testing.T) {
	for _, err := range []error{errors.New("no"), context.DeadlineExceeded} {
		runRetried(t, writeAndFail(err), func(x *millTest) {
			x.wantCount(max(2, int(x.runs.Load())))
			x.wantMemory(int(x.runs.Load()))
			x.wantLogged("wrote before its error", 1)
		})
		runRetried(t, writeAndFail(err), wantNothingLeft, actor.Atomic())
	}
}

func TestRefusedAlarmKeepsItsSuccessor(t *testing.T) {
	withMill(t, func(ctx context.Context, m *mill) error {
		return errors.Join(m.s.Storage().SetAlarm(ctx, time.Now().Add(time.Hour)), m.count(ctx),
			m.send(ctx, "b", 0, 65<<10))
	}, func(x *millTest) {
		x.start("alarm", 150*time.Minute)
		x.wantCount(3)
	})
}

func TestAtomicResultIsStoredWithoutItsWrites(t *testing.T) {
	declined := actor.Fail("declined", "no")
	withMill(t, writeAndFail(declined), func(x *millTest) {
		x.start("schedule", time.Minute)
		x.start("message", time.Minute)
		for range 2 {
			err := x.Call(x.t.Context(), "Run", nil, nil, actor.Idempotent("key"))
			if !errors.Is(err, declined) {
				t.Errorf("the call returned %v", err)
			}
		}
		x.wantMemory(0)
		x.Move()
		x.Advance(time.Hour)
		x.want("runs", int(x.runs.Load()), 3)
		x.want("replies", int(x.replies.Load()), 1)
		x.wantCount(0)
		x.wantBilled(0)
	}, actor.Atomic())
}

func TestAtomicKeepsWhatWasSynced(t *testing.T) {
	withMill(t, writeThen(func(ctx context.Context, m *mill) error {
		return errors.Join(m.s.Storage().Sync(ctx), errors.New("no"))
	}), func(x *millTest) {
		_ = x.Call(x.t.Context(), "Run", nil, nil)
		x.wantCount(1)
		x.wantMemory(1) // nothing was dropped, so there is no reset
	}, actor.Atomic())
}

func TestAtomicResetGivesOtherEventsNoResult(t *testing.T) {
	withMill(t, func(ctx context.Context, m *mill) error {
		if m.runs > 1 {
			return writeAndFail(actor.Fail("declined", "no"))(ctx, m)
		}
		return m.s.Await(ctx, func(ctx context.Context) error { <-ctx.Done(); return nil })
	}, func(x *millTest) {
		ctx := x.t.Context()
		first := x.Start(ctx, "Run", nil)
		_ = x.Call(ctx, "Run", nil, nil)
		if err := first.Wait(ctx, nil); !errors.Is(err, actor.ErrAborted) {
			t.Errorf("the event that was outside returned %v", err)
		}
	}, actor.Atomic(), actor.Interleaved())
}

// The upgrade and the changed cron are in the batch that the failure drops.
func TestAtomicFailureRepeatsTheConstructorsWork(t *testing.T) {
	for _, failure := range []error{actor.Fail("declined", "no"), errors.New("no")} {
		synctest.Test(t, func(t *testing.T) {
			x := &millTest{t: t, body: writeAndFail(failure)}
			release := func(version int, cron string) actor.Class {
				return actor.Define("Mill", func(ctx context.Context, s *actor.State) (*mill, error) {
					return &mill{s: s, test: x}, s.Schedule(ctx, "c", actor.Cron(cron, ""), "Run", nil)
				}, actor.Atomic(), actor.StateVersion(version,
					func(ctx context.Context, s *actor.State, _ int) error {
						return s.Storage().Put(ctx, "count", version)
					}))
			}
			x.Object = actortest.New[*mill](t, release(1, "0 1 * * *"), "a",
				actortest.Logger(slog.New(slog.DiscardHandler)))
			x.wantMemory(0)
			x.Object = actortest.Update[*mill](x.Object, release(2, "0 5 * * *"))
			x.Advance(time.Hour + 500*time.Millisecond)
			x.want("runs", int(x.runs.Load()), 1)
			x.wantMemory(0)
			x.wantCount(2)
		})
	}
}
