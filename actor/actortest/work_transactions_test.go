package actortest_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

func TestTransactionThatCommitsAtALimitKeepsItsCursor(t *testing.T) {
	slowtest.Only(t)
	smallBound.runRetried(t, func(ctx context.Context, m *mill) (refusal error) {
		err := m.transact(ctx, func(ctx context.Context) error {
			at, _, err := actor.Get[int](ctx, m.s.Storage(), "count")
			for ; at < 150; at++ {
				if refusal = m.send(ctx, "b", at, 60<<10); refusal != nil {
					break
				}
			}
			return errors.Join(err, m.s.Storage().Put(ctx, "count", at))
		})
		return errors.Join(err, refusal)
	}, func(x *millTest) {
		x.wantBilled(150)
		x.want("runs", int(x.runs.Load()), 2)
	})
}

// If the transaction failed, each retry would repeat the bill that was synced.
func TestSyncedMethodHasRoomForALargeTransaction(t *testing.T) {
	smallBound.withMill(t, writeThen(func(ctx context.Context, m *mill) error {
		return errors.Join(m.fill(ctx, 0, 14),
			m.transact(ctx, func(ctx context.Context) error { return m.fill(ctx, 14, 4) }))
	}), func(x *millTest) {
		x.start("schedule", 10*time.Second)
		x.wantBilled(1)
		x.want("keys", len(x.Stored()), 19)
	})
}

// The call has submitted the debit. Without the refund, each attempt would debit again.
func TestWritesAfterAFailedCallStay(t *testing.T) {
	runRetried(t, func(ctx context.Context, m *mill) error {
		return errors.Join(m.count(ctx), m.s.Object("Mill", "b").Call(ctx, "Missing", nil, nil),
			m.s.Storage().Put(ctx, "count", 0))
	}, func(x *millTest) { x.wantCount(0) })
}

func TestFailedCallAbortsNoOtherEvent(t *testing.T) {
	withMill(t, func(ctx context.Context, m *mill) error {
		if m.test.runs.Load() > 1 {
			return m.s.Object("Mill", "b").Call(ctx, "Missing", nil, nil)
		}
		return m.s.Await(ctx, func(ctx context.Context) error { return sleep.For(ctx, time.Second) })
	}, func(x *millTest) {
		waiting := x.Start(x.t.Context(), "Run", nil)
		x.start("schedule", 10*time.Second)
		if err := waiting.Wait(x.t.Context(), nil); err != nil {
			x.t.Error(err)
		}
	}, actor.Interleaved())
}
