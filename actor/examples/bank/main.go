// Command bank moves money between accounts. Each account is a durable object. Money is never lost
// or created, even if a call fails half-way or a node dies. A transfer takes the money and records
// in the same batch that the payment is on its way. If the call is interrupted after that, an alarm
// delivers the payment.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/transport/client"
)

// Account is the class. It stores the balance in cents. Payments that have left and not yet arrived
// are under out/number, and those received under in/sender/number.
type Account struct{ s *actor.State }

func NewAccount(_ context.Context, s *actor.State) (*Account, error) { return &Account{s}, nil }

// account is Interleaved: two accounts may send to each other at the same time, and each must
// receive the other's money while it waits for its own call.
func account() actor.Class { return actor.Define("Account", NewAccount, actor.Interleaved()) }

func (a *Account) Balance(ctx context.Context) (int64, error) {
	n, _, err := actor.Get[int64](ctx, a.s.Storage(), "balance")
	return n, err
}

func (a *Account) Deposit(ctx context.Context, cents int64) (int64, error) {
	if cents <= 0 {
		return 0, actor.Fail("amount", "%d cents cannot be deposited", cents)
	}
	n, err := a.Balance(ctx)
	if err != nil {
		return 0, err
	}
	return n + cents, a.s.Storage().Put(ctx, "balance", n+cents)
}

// Transfer is money for another account.
type Transfer struct {
	To    string
	Cents int64
}

// Send takes the money from this account and delivers it to the other one, at once if that can be
// reached, and later otherwise. A transfer that can never arrive is refused before any money is
// taken.
func (a *Account) Send(ctx context.Context, t Transfer) (int64, error) {
	n, err := a.Balance(ctx)
	if err != nil {
		return 0, err
	}
	me := a.s.ID()
	if err := (actor.ID{Class: me.Class, Key: t.To}).Validate(); err != nil || t.To == me.Key {
		return 0, actor.Fail("receiver", "%s cannot send money to %q", me.Key, t.To)
	}
	if t.Cents <= 0 || n < t.Cents {
		return 0, actor.Fail("no-funds", "%s has %d cents, %d are wanted", me.Key, n, t.Cents)
	}
	st := a.s.Storage()
	sent, _, err := actor.Get[int64](ctx, st, "sent")
	p := Payment{From: me.Key, Number: sent + 1, Transfer: t}
	if err == nil {
		err = st.PutMany(ctx, map[string]any{"balance": n - t.Cents, "sent": p.Number, p.out(): p})
	}
	if err == nil {
		err = a.remind(ctx)
	}
	if err != nil {
		return 0, err
	}
	return n - t.Cents, a.bring(ctx, p) // the writes above are durable before this call leaves
}

// remind sets the alarm. One that is set stays: a busy account would postpone it forever.
func (a *Account) remind(ctx context.Context) error {
	if _, set, err := a.s.Storage().Alarm(ctx); set || err != nil {
		return err
	}
	return a.s.Storage().SetAlarm(ctx, time.Now().Add(time.Second))
}

// Payment is a transfer on its way. The sender numbers its payments, so From and Number identify
// it.
type Payment struct {
	From   string
	Number int64
	Transfer
}

func (p Payment) out() string { return fmt.Sprintf("out/%020d", p.Number) }

// Receive accepts a payment. It counts only once, however often it is delivered.
func (a *Account) Receive(ctx context.Context, p Payment) error {
	st, name := a.s.Storage(), fmt.Sprintf("in/%s/%d", p.From, p.Number)
	_, here, err := actor.Get[int64](ctx, st, name)
	if err != nil || here {
		return err
	}
	if _, err := a.Deposit(ctx, p.Cents); err != nil {
		return err
	}
	return st.Put(ctx, name, p.Cents) // in the same batch
}

// bring delivers a payment. If that fails, the alarm tries again.
func (a *Account) bring(ctx context.Context, p Payment) error {
	if err := a.s.Object("Account", p.To).Call(ctx, "Receive", p, nil); err != nil {
		a.s.Logger().Warn("a payment waits", "to", p.To, "number", p.Number, "error", err)
		return nil // the alarm tries again
	}
	_, err := a.s.Storage().Delete(ctx, p.out())
	return err
}

// Alarm delivers the payments that are still on their way.
func (a *Account) Alarm(ctx context.Context, _ actor.AlarmInfo) error {
	for e, err := range a.s.Storage().All(ctx, actor.ListOptions{Prefix: "out/"}) {
		if err != nil {
			return err
		}
		var p Payment
		if err := e.Decode(&p); err != nil {
			return err
		}
		if err := a.bring(ctx, p); err != nil {
			return err
		}
	}
	left, err := a.s.Storage().List(ctx, actor.ListOptions{Prefix: "out/", Limit: 1})
	if err != nil || len(left) == 0 {
		return err
	}
	return a.remind(ctx)
}

func main() {
	dir, err := os.MkdirTemp("", "bank")
	if err == nil {
		defer os.RemoveAll(dir)
		err = run(context.Background(), dir, os.Stdout)
	}
	if err != nil {
		log.Fatal(err)
	}
}

// run starts a node in this process and moves some money.
func run(ctx context.Context, dir string, out io.Writer) error {
	cfg := node.Config{Data: dir, Listen: "127.0.0.1:0"}
	return node.With(ctx, cfg, []actor.Class{account()},
		func(ctx context.Context, c *client.Client) error {
			return play(ctx, c, out)
		})
}

func play(ctx context.Context, c *client.Client, out io.Writer) error {
	ann, ben := c.Object("Account", "ann"), c.Object("Account", "ben")
	if err := ann.Call(ctx, "Deposit", int64(100_00), nil, actor.Idempotent("salary")); err != nil {
		return err
	}
	for i := range 10 {
		rent := Transfer{To: "ben", Cents: 7_00}
		if err := ann.Call(ctx, "Send", rent, nil,
			actor.Idempotent(fmt.Sprint("rent-", i))); err != nil {
			return err
		}
	}
	err := ann.Call(ctx, "Send", Transfer{To: "ben", Cents: 1_000_000_00}, nil)
	fmt.Fprintln(out, "a yacht:", err)
	for _, r := range []actor.Ref{ann, ben} {
		cents, err := actor.Call[int64](ctx, r, "Balance", nil)
		if err != nil {
			return err
		}
		fmt.Fprintf(out, "%s has %d.%02d\n", r.ID().Key, cents/100, cents%100)
	}
	return nil
}
