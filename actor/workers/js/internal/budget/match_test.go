package budget

import (
	"errors"
	"log/slog"
	"math"
	"testing"
	"testing/synctest"
)

func TestLargeMatchesTakeTurnsAndBurdenNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const mib = 1 << 20
		b, ctx := New(256*mib, slog.New(slog.DiscardHandler)), t.Context()
		b.Add(Isolates, 32*mib)
		first, second, small := b.Match(128*mib), b.Match(128*mib), b.Match(128*mib)
		err := errors.Join(first.Grow(ctx, 8*mib), second.Grow(ctx, 8*mib),
			first.Grow(ctx, 240*mib), small.Grow(ctx, 8*mib))
		if err != nil {
			t.Fatal(err)
		}
		small.End()

		call := b.Account(Calls)
		if err := call.Take(mib); err != nil || b.Excess() > 0 || b.Room() != 160*mib {
			t.Errorf("got %v, an excess of %d and room for %d", err, b.Excess(), b.Room())
		}
		if err := first.Grow(ctx, 241*mib); !errors.Is(err, ErrFull) {
			t.Errorf("a stack that exceeds the limit grows: %v", err)
		}
		if err := small.Grow(ctx, 100*mib); !errors.Is(err, ErrFull) {
			t.Errorf("behind an endless match: %v", err)
		}

		done := make(chan error, 2)
		go func() { done <- b.WaitRoom(ctx, 1) }()
		go func() { done <- second.Grow(ctx, 240*mib) }()
		synctest.Wait()
		if len(done) > 0 {
			t.Fatal("it has not waited:", <-done)
		}
		first.End()
		if err := errors.Join(<-done, <-done); err != nil {
			t.Error(err)
		}

		second.End()
		if err := second.Grow(ctx, 289*mib); !errors.Is(err, ErrFull) {
			t.Errorf("beyond the overdraft: %v", err)
		}
		second.End()
		if l := b.ledger; l.used[matches] != 0 || l.sharedStacks != 0 || len(b.lanes) != 0 {
			t.Errorf("%+v is left", l)
		}
	})
}

func TestOneMatchIsBoundedInAnyBudget(t *testing.T) {
	b := New(math.MaxInt/2, slog.New(slog.DiscardHandler))
	m := b.Match(0)
	defer m.End()
	if err := m.Grow(t.Context(), maxStack); err != nil {
		t.Error(err)
	}
	if err := m.Grow(t.Context(), maxStack+1); err == nil || b.Usage().Refused > 0 {
		t.Errorf("got %v and %d refusals, for which doctor would advise a larger budget", err,
			b.Usage().Refused)
	}
}
