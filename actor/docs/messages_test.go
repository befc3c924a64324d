package docs_test

import (
	"context"
	"log/slog"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
)

var WalletClass = actor.Define("Wallet", NewWallet, actor.Atomic(),
	actor.Internal("Credit", "Credited"))

// Wallet holds money. A transfer is never lost or duplicated, whichever node dies.
type Wallet struct{ s *actor.State }

func NewWallet(_ context.Context, s *actor.State) (*Wallet, error) { return &Wallet{s}, nil }

type Transfer struct {
	To    string
	Cents int
}

func (w *Wallet) Pay(ctx context.Context, t Transfer) error {
	if t.Cents <= 0 {
		return actor.Fail("bad-amount", "cannot pay %d cents", t.Cents)
	}
	if err := w.Credit(ctx, -t.Cents); err != nil {
		return err
	}
	// If Send fails, Atomic rolls back the debit.
	return w.s.Send(ctx, actor.ID{Class: "Wallet", Key: t.To}, "Credit", t.Cents,
		actor.ReplyTo("Credited", strconv.Itoa(t.Cents)))
}

func (w *Wallet) Credit(ctx context.Context, cents int) error {
	has, _, err := actor.Get[int](ctx, w.s.Storage(), "cents")
	if err != nil {
		return err
	}
	if has+cents < 0 || w.s.ID().Key == "closed" {
		return actor.Fail("refused", "%v cannot take %d cents", w.s.ID(), cents)
	}
	return w.s.Storage().Put(ctx, "cents", has+cents)
}

// Credited refunds the money if the other wallet has refused it.
func (w *Wallet) Credited(ctx context.Context, r actor.Reply) error {
	if r.Err == nil {
		return nil
	}
	cents, _ := strconv.Atoi(r.Tag)
	return w.Credit(ctx, cents)
}

// TestWallet moves the objects before each access to storage in turn. Ann pays herself, a closed
// wallet, and Bob, who pays it all back.
func TestWallet(t *testing.T) {
	for access := range 24 {
		synctest.Test(t, func(t *testing.T) {
			ctx := t.Context()
			ann := actortest.New[*Wallet](t, WalletClass, "ann",
				actortest.Logger(slog.New(slog.DiscardHandler)))
			if err := ann.Call(ctx, "Credit", 100, nil); err != nil {
				t.Fatal(err)
			}
			ann.MoveAt(access)
			for _, to := range []string{"ann", "closed", "bob"} {
				_ = ann.Call(ctx, "Pay", Transfer{to, 10}, nil) // it may be lost with its owner
			}
			ann.Advance(time.Minute)
			ann.MoveAt(0)
			_ = ann.Object("Wallet", "bob").Call(ctx, "Pay", Transfer{"ann", 10}, nil)
			ann.Advance(time.Minute)
			var cents int
			if err := ann.Stored()["cents"].Decode(&cents); err != nil || cents != 100 {
				t.Errorf("after a move at access %d, Ann has %d cents (%v)", access, cents, err)
			}
		})
	}
}
