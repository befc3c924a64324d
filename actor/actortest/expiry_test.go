package actortest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/store/shard"
)

// booth can have every kind of record.
type booth struct {
	s    *actor.State
	runs *boothRuns
}

type boothRuns struct{ constructed, closed atomic.Int32 }

func (b *booth) Alarm(context.Context, actor.AlarmInfo) error                      { return nil }
func (b *booth) Accept(context.Context, *actor.Socket, *actor.SocketRequest) error { return nil }

func (b *booth) Message(ctx context.Context, s *actor.Socket, m actor.Message) error {
	return s.Send(ctx, m)
}

func (b *booth) Closed(context.Context, *actor.Socket, actor.CloseReason) error {
	b.runs.closed.Add(1)
	return nil
}

// Count counts its calls, after it has waited outside.
func (b *booth) Count(ctx context.Context, wait time.Duration) (n int, err error) {
	if wait > 0 {
		_ = b.s.Await(ctx, func(context.Context) error { time.Sleep(wait); return nil })
	}
	if _, err := b.s.Storage().Get(ctx, "n", &n); err != nil {
		return 0, err
	}
	return n + 1, b.s.Storage().Put(ctx, "n", n+1)
}

type boothTest struct {
	*actortest.Object[*booth]
	t    *testing.T
	runs *boothRuns
}

const boothKey = "the-booth"

var allBooths = actor.Query{Class: "Booth", Index: "all"}

// withBooth begins with an object that has every kind of record, and expires in an hour.
func withBooth(t *testing.T, test func(boothTest), opts ...actor.ClassOption) {
	synctest.Test(t, func(t *testing.T) {
		runs := new(boothRuns)
		class := actor.Define("Booth", func(_ context.Context, s *actor.State) (*booth, error) {
			runs.constructed.Add(1)
			return &booth{s, runs}, nil
		}, append(opts, actor.StateVersion(2, nil), actor.StorageLimit(1<<30))...)
		b := boothTest{actortest.New[*booth](t, class, boothKey), t, runs}
		later := time.Now().Add(9 * time.Hour)
		b.do(func(ctx context.Context, s *actor.State) (err error) {
			for i := range 100 {
				page := actor.Entry{Key: fmt.Sprint("p", i), Value: hosting.NewValue([]byte{1})}
				err = errors.Join(err, s.Storage().Put(ctx, fmt.Sprint(i), i),
					hosting.Pages(s).WritePages(ctx, []actor.Entry{page}))
			}
			return errors.Join(err, s.Storage().SetAlarm(ctx, later),
				s.Schedule(ctx, "s", actor.At(later), "Count", 0), s.Send(ctx, s.ID(), "Count", 0),
				s.Storage().SetIndex(ctx, "all", 1, "v"),
				s.Storage().SetExpiry(ctx, time.Now().Add(time.Hour)))
		})
		synctest.Wait()
		b.count(2, actor.Idempotent("once"))
		test(b)
	})
}

func (b boothTest) do(fn func(context.Context, *actor.State) error) {
	b.t.Helper()
	err := b.Inside(b.t.Context(), func(ctx context.Context, o *booth) error {
		return fn(ctx, o.s)
	})
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b boothTest) count(want int, opts ...actor.CallOption) {
	b.t.Helper()
	if n, err := actor.Call[int](b.t.Context(), b, "Count", 0, opts...); n != want || err != nil {
		b.t.Fatalf("the count is %d, %v; want %d", n, err, want)
	}
}

func (b boothTest) connect() *actortest.Socket {
	b.t.Helper()
	s, err := b.Connect(b.t.Context(), nil)
	if err != nil {
		b.t.Fatal(err)
	}
	return s
}

// expires lets d pass, in which the object must vanish without a run of its code. Only its
// receipts and the hashes of its idempotency keys go later.
func (b boothTest) expires(d time.Duration) {
	b.t.Helper()
	constructed, closed := b.runs.constructed.Load(), b.runs.closed.Load()
	b.Advance(d)
	for _, key := range b.ShardKeys() {
		_, _, _, part, _ := shard.ParseDueKey([]byte(key))
		rec, _ := shard.RecordOf([]byte(key))
		goesLater := shard.IsSweep(part) || slices.Contains(
			[]byte{shard.MetaReceipts, shard.MetaHashes, shard.MetaSweep}, rec.Number)
		if strings.Contains(key, boothKey) && !goesLater {
			b.t.Errorf("%s is left", shard.DescribeKey([]byte(key)))
		}
	}
	if b.runs.constructed.Load() != constructed || b.runs.closed.Load() != closed || b.Active() {
		b.t.Error("the object's code has run, or it is in memory")
	}
}

func TestExpiryLeavesNothing(t *testing.T) {
	const past = time.Hour + time.Second
	for name, test := range map[string]func(boothTest){
		"idle": func(b boothTest) {
			b.Advance(time.Hour - time.Second)
			b.count(2, actor.Idempotent("once"))
			b.expires(2 * time.Second)
			err := b.Call(b.t.Context(), "Count", 0, nil, actor.Idempotent("once"))
			if !errors.Is(err, actor.ErrNotStored) {
				b.t.Errorf("a retry after the expiry got %v", err)
			}
			b.expires(actor.DefaultIdempotencyTTL)
			b.count(1, actor.Idempotent("once"))
		},
		"moved": func(b boothTest) {
			b.do(func(ctx context.Context, s *actor.State) error {
				return s.Storage().SetExpiry(ctx, time.Now().Add(2*time.Hour))
			})
			b.Advance(time.Hour + time.Minute)
			b.count(3)
			b.expires(time.Hour)
		},
		"DeleteAll": func(b boothTest) {
			b.do(func(ctx context.Context, s *actor.State) error {
				return s.Storage().DeleteAll(ctx)
			})
			b.count(1)
			b.expires(past)
		},
		"a transaction takes never back": func(b boothTest) {
			b.do(func(ctx context.Context, s *actor.State) error {
				_ = s.Storage().Transaction(ctx, func(ctx context.Context, _ *actor.Tx) error {
					return errors.Join(s.Storage().SetExpiry(ctx, time.Time{}), errors.New("no"))
				})
				return nil
			})
			b.expires(past)
		},
		"the batch is lost": func(b boothTest) {
			b.Advance(time.Hour - time.Second)
			b.FailCommit()
			b.expires(time.Minute)
		},
		"the class is gone": func(b boothTest) {
			b.UpdateToNoClass()
			b.expires(past)
		},
	} {
		t.Run(name, func(t *testing.T) { withBooth(t, test) })
	}
}

// TestExpiryOfABusyObject: a running event keeps its data, and neither later ones nor Find see it.
func TestExpiryOfABusyObject(t *testing.T) {
	for _, opts := range [][]actor.ClassOption{nil, {actor.Interleaved()}} {
		withBooth(t, func(b boothTest) {
			b.Advance(time.Hour - time.Second)
			long := b.Start(b.t.Context(), "Count", 10*time.Second)
			b.Advance(2 * time.Second)
			if found, err := b.Find(b.t.Context(), allBooths); len(found) != 0 || err != nil {
				b.t.Errorf("found %v, %v", found, err)
			}
			b.count(1)
			var n int
			if err := long.Wait(b.t.Context(), &n); n != 3 || err != nil || len(b.Stored()) != 1 {
				b.t.Errorf("the long event got %d, %v, and %d keys are stored", n, err,
					len(b.Stored()))
			}
		}, opts...)
	}
}

func TestExpiryClosesSockets(t *testing.T) {
	for _, moves := range []bool{false, true} {
		withBooth(t, func(b boothTest) {
			sockets := []*actortest.Socket{b.connect(), b.connect()}
			if err := b.connect().Close(b.t.Context(), 1001, ""); err != nil {
				b.t.Fatal(err)
			}
			b.Advance(time.Hour - time.Millisecond)
			if moves {
				b.Move()
			}
			b.expires(time.Second)
			for _, s := range sockets {
				if why, ok := s.Closed(); !ok || why.Code != 1000 {
					b.t.Errorf("the socket is closed with %v, %v", why, ok)
				}
			}
			if err := b.connect().Close(b.t.Context(), 1000, ""); err != nil ||
				b.runs.closed.Load() != 2 {
				b.t.Errorf("a new socket: %v, and Closed has run %d times", err,
					b.runs.closed.Load())
			}
		})
	}
}

// TestSocketEventsThatMeetTheExpiry wait in the mailbox from before it, so one of them deletes.
func TestSocketEventsThatMeetTheExpiry(t *testing.T) {
	for _, event := range []string{"open", "message", "close"} {
		withBooth(t, func(b boothTest) {
			ctx, old := b.t.Context(), b.connect()
			b.Advance(time.Hour - time.Second)
			b.Start(ctx, "Count", 2*time.Second)
			switch event {
			case "open":
				s := b.connect()
				if err := s.Send(ctx, actor.Message{Text: "hi"}); err != nil {
					b.t.Error(err)
				}
				if m, err := s.Receive(ctx); m.Text != "hi" || len(b.Stored()) > 0 {
					b.t.Errorf("the new socket gets %v, %v, and %d keys are left", m, err,
						len(b.Stored()))
				}
			case "message":
				_ = old.Send(ctx, actor.Message{Text: "hi"}) // the socket may be closed by then
				b.expires(time.Second)
			case "close":
				if err := old.Close(ctx, 1000, ""); err != nil {
					b.t.Error(err)
				}
				b.expires(time.Second)
			}
			b.Advance(time.Second)
			if why, _ := old.Closed(); why.Code != 1000 || b.runs.closed.Load() > 0 {
				b.t.Errorf("%s: closed with %v; Closed has run %d times", event, why,
					b.runs.closed.Load())
			}
		})
	}
}

func TestFindInActortest(t *testing.T) {
	withBooth(t, func(b boothTest) {
		b.do(func(ctx context.Context, s *actor.State) error {
			if err := s.Storage().SetIndex(ctx, "all", 2, nil); err != nil {
				return err
			}
			found, err := s.Find(ctx, actor.Query{Class: "Booth", Index: "all", From: 2})
			var value *string
			if err != nil || len(found) != 1 || found[0].Decode(&value) != nil || value != nil {
				return fmt.Errorf("the event's own write: %v, %v", found, err)
			}
			return s.Storage().Transaction(ctx, func(ctx context.Context, _ *actor.Tx) error {
				if _, err := s.Find(ctx, allBooths); err == nil {
					return errors.New("Find has run in a transaction")
				}
				return nil
			})
		})
		b.Hold()
		b.Start(b.t.Context(), "Count", 0)
		synctest.Wait()
		ctx, cancel := context.WithTimeout(b.t.Context(), time.Second)
		defer cancel()
		if _, err := b.Find(ctx, allBooths); !errors.Is(err, actor.ErrDeadline) {
			b.t.Errorf("while a batch is held: %v", err)
		}
		b.Release()
		b.Move()
		if found, err := b.Find(b.t.Context(), allBooths); len(found) != 1 || err != nil ||
			b.Active() {
			b.t.Errorf("found %v, %v; active: %v", found, err, b.Active())
		}
		_, err := b.Find(b.t.Context(), actor.Query{Class: "Boot", Index: "all"})
		if !errors.Is(err, actor.ErrUnknownClass) {
			b.t.Errorf("an unknown class: %v", err)
		}
	})
}
