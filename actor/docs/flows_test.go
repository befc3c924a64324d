package docs_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
	"github.com/ringfence/ringfence/actor/flow"
)

type Purchase struct {
	Customer string
	Cents    int
}

func (s *Shop) Class() actor.Class { return flow.Define("Checkout", 1, s.checkout) }

// checkout charges, waits for the warehouse, and sends a mail. If that fails, it refunds.
func (s *Shop) checkout(f *flow.Flow, p Purchase) error {
	charge := func(ctx context.Context) error { return s.Charge(ctx, f.Key("pay"), p.Cents) }
	refund := func(ctx context.Context) error { return s.Refund(ctx, f.Key("pay")) }

	f.Undo(func() error { return f.Do("refund", refund) }) // first: a failed charge may have charged
	if err := f.Do("charge", charge, flow.Tries(10)); err != nil {
		return err
	}
	var parcel string
	if err := f.Wait("packed", 72*time.Hour, &parcel); err != nil {
		return err
	}
	return f.Do("mail", func(ctx context.Context) error { return s.Mail(ctx, p.Customer, parcel) })
}

// Shop stands for other systems. Its first charge fails.
type Shop struct{ log []string }

func (s *Shop) Charge(context.Context, string, int) error {
	if s.log = append(s.log, "charge"); len(s.log) == 1 {
		return errors.New("status 500")
	}
	return nil
}

func (s *Shop) Refund(context.Context, string) error {
	s.log = append(s.log, "refund")
	return nil
}

func (s *Shop) Mail(_ context.Context, to, parcel string) error {
	s.log = append(s.log, to+" "+parcel)
	return nil
}

func TestCheckout(t *testing.T) {
	for event, want := range map[string][]string{"packed": {"charge", "charge", "ann P7", "done"},
		"another": {"charge", "charge", "refund", "failed"}} {
		synctest.Test(t, func(t *testing.T) {
			ctx, shop := t.Context(), new(Shop)
			run := actortest.New[any](t, shop.Class(), "17",
				actortest.Logger(slog.New(slog.DiscardHandler)))
			err1 := run.Call(ctx, "Start", Purchase{"ann", 4200}, nil)
			run.Advance(time.Hour)
			run.Move()
			err2 := run.Call(ctx, "Signal", flow.Event{Name: event, Value: "P7"}, nil)
			run.Advance(72 * time.Hour)
			s, err3 := actor.Call[flow.Status](ctx, run, "Status", nil)
			if got, err := append(shop.log, s.State), errors.Join(err1, err2, err3); err != nil ||
				!slices.Equal(got, want) {
				t.Errorf("got %q, %v; want %q", got, err, want)
			}
		})
	}
}
