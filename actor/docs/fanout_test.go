package docs_test

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
)

var PayrollClass = actor.Define("Payroll", NewPayroll, actor.Atomic(), actor.Internal("PayFrom"))

// Payroll stores each wage under the key of its wallet.
type Payroll struct{ s *actor.State }

func NewPayroll(ctx context.Context, s *actor.State) (*Payroll, error) {
	return &Payroll{s}, s.Schedule(ctx, "pay", actor.Cron("@monthly", ""), "PayFrom", "")
}

// PayFrom pays one page of wages, and sends itself the key at which the next page begins.
func (p *Payroll) PayFrom(ctx context.Context, start string) error {
	page, err := p.s.Storage().List(ctx, actor.ListOptions{Start: start, Limit: 100})
	if err != nil || len(page) == 0 {
		return err
	}
	for _, e := range page {
		var cents int
		if err := e.Decode(&cents); err != nil {
			return err
		}
		if err := p.s.Send(ctx, actor.ID{Class: "Wallet", Key: e.Key}, "Credit", cents); err != nil {
			return err
		}
	}
	return p.s.Send(ctx, p.s.ID(), "PayFrom", page[len(page)-1].Key+"\x00")
}

// TestPayroll moves the objects in the middle of the pages. Each wallet gets exactly one wage.
func TestPayroll(t *testing.T) {
	wages := map[string]any{}
	for i := range 250 {
		wages[fmt.Sprint(i)] = 7
	}
	for _, access := range []int{50, 300, 700} {
		synctest.Test(t, func(t *testing.T) {
			ctx := t.Context()
			payroll := actortest.New[*Payroll](t, PayrollClass, "all", actortest.With(WalletClass),
				actortest.Logger(slog.New(slog.DiscardHandler)))
			if err := payroll.Inside(ctx, func(ctx context.Context, p *Payroll) error {
				return p.s.Storage().PutMany(ctx, wages)
			}); err != nil {
				t.Fatal(err)
			}
			payroll.MoveAt(access)
			payroll.Advance(31*24*time.Hour + time.Minute)
			for key := range wages {
				w := payroll.Object("Wallet", key)
				if w.Call(ctx, "Credit", -8, nil) == nil || w.Call(ctx, "Credit", -7, nil) != nil {
					t.Fatalf("after a move at access %d, wallet %s has not 7 cents", access, key)
				}
			}
		})
	}
}
