package budget

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"
)

func TestTurnsComeInOrderAndLeaveNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, lane, order := New(1<<20, slog.Default()), Lane{Size: 10}, make(chan string, 4)
		first := b.TryTurn(lane, 6)
		await := func(ctx context.Context, name string, size int, urgent bool) {
			go func() {
				if turn, err := b.AwaitTurn(ctx, lane, size, urgent); err == nil {
					order <- name
					time.Sleep(time.Second)
					turn.End()
					turn.End()
				}
			}()
			synctest.Wait()
		}
		leaving, leave := context.WithCancel(t.Context())
		await(leaving, "left", 10, false)
		await(t.Context(), "larger than the lane", 11, false)
		await(t.Context(), "small", 1, false)
		await(t.Context(), "urgent", 5, true)
		leave()
		if b.TryTurn(lane, 1) != nil {
			t.Error("a turn has overtaken those that wait")
		}
		synctest.Wait()
		first.End()
		for _, want := range []string{"urgent", "larger than the lane", "small"} {
			if got := <-order; got != want {
				t.Errorf("it is the turn of %q, want %q", got, want)
			}
		}
		time.Sleep(time.Minute)
		b.mu.Lock()
		defer b.mu.Unlock()
		if len(b.lanes) > 0 {
			t.Error("an empty lane is kept")
		}
	})
}

func TestStuckTurnLapses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, lane, began := New(1<<20, slog.Default()), Lane{Size: 1, Lapses: true}, time.Now()
		stuck := b.TryTurn(lane, 1)
		next, _ := b.AwaitTurn(t.Context(), lane, 1, false)
		defer next.End()
		stuck.End()
		if time.Since(began) != MaxWait || b.TryTurn(lane, 1) != nil {
			t.Errorf("after %v, the lane does not have exactly the next turn", time.Since(began))
		}
	})
}
