package flow_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

type Sale struct {
	Lot, Title, Seller, Winner string
	Cents                      int64
}

func (x *Site) settle(f *flow.Flow, s Sale) error {
	lot, seller := actor.ID{Class: "Lot", Key: s.Lot}, actor.ID{Class: "Seller", Key: s.Seller}
	charge := func(ctx context.Context) error {
		return x.Charge(ctx, f.Key("pay"), s.Winner,
			s.Cents)
	}
	refund := func(ctx context.Context) error { return x.Refund(ctx, f.Key("pay")) }
	mail := func(ctx context.Context) error { return x.Mail(ctx, f.Key("mail"), s.Winner, s.Title) }

	f.Undo(func() error { return f.Call("failed", lot, "Settled", "failed", nil) })
	f.Undo(func() error { return f.Do("refund", refund) }) // first: a failed charge may have charged
	if err := f.Do("charge", charge, flow.Tries(10)); err != nil {
		return err
	}
	if err := f.Call("credit", seller, "Add", s.Cents, nil); err != nil {
		return err
	}
	f.Undo(func() error { return f.Call("revoke", seller, "Add", -s.Cents, nil) })
	if err := f.Do("mail", mail, flow.Tries(10)); err != nil {
		return err
	}
	return f.Call("sold", lot, "Settled", "sold", nil)
}

// Site stands for other systems. Every third request fails after its effect.
type Site struct {
	mu       sync.Mutex
	requests int
	charges  map[string]int64
	noMail   bool
}

func (x *Site) request(effect func()) error {
	time.Sleep(50 * time.Millisecond)
	x.mu.Lock()
	defer x.mu.Unlock()
	effect()
	if x.requests++; x.requests%3 == 1 {
		return errors.New("status 500")
	}
	return nil
}

func (x *Site) Charge(_ context.Context, key, who string, cents int64) error {
	if who == "broke" {
		return actor.Fail("declined", "no money")
	}
	return x.request(func() {
		if _, known := x.charges[key]; !known {
			x.charges[key] = cents
		}
	})
}

func (x *Site) Refund(_ context.Context, key string) error {
	return x.request(func() { x.charges[key] = 0 })
}

func (x *Site) Mail(context.Context, string, string, string) error {
	if x.noMail {
		return errors.New("status 503")
	}
	return x.request(func() {})
}

type settlementCase struct {
	winner, seller string
	noMail         bool
	how, state     string
	cents          int64
}

var settlementCases = []settlementCase{{"ann", "sam", false, "sold", "done", 100},
	{"broke", "sam", false, "failed", "failed", 0}, {"ann", "frozen", false, "failed", "failed", 0},
	{"ann", "sam", true, "failed", "failed", 0}}

// settle runs a settlement under a fault, and checks the books.
func (c settlementCase) settle(t *testing.T, what string, fault func(*run)) {
	synctest.Test(t, func(t *testing.T) {
		x := &Site{charges: map[string]int64{}, noMail: c.noMail}
		r := newRun(t, flow.Define("Settlement", 1, x.settle, actor.Internal()))
		fault(r)
		for range 3 {
			if r.Call(t.Context(), "Start", Sale{"vase", "A vase", c.seller, c.winner, 100},
				nil) == nil {
				break
			}
		}
		r.Advance(30 * time.Minute)
		r.MoveAt(0)
		x.mu.Lock()
		defer x.mu.Unlock()
		var charged int64
		for _, cents := range x.charges {
			charged += cents
		}
		how, _ := actor.Call[[]string](t.Context(), r.Object.Object("Lot", "vase"), "How", nil)
		if s, n := r.status(), r.balance(c.seller); fmt.Sprint(how) != "["+c.how+"]" ||
			n != c.cents ||
			charged != c.cents || len(x.charges) > 1 || s.State != c.state {
			t.Errorf("%+v, %s: %+v, lot %v, seller %d, charges %v", c, what, s, how, n, x.charges)
		}
	})
}

func TestSettlementMovedAtEachAccess(t *testing.T) {
	stride := slowtest.Pick(17, 1)
	for i, c := range settlementCases {
		for at := 1 + i%stride; at < 400 && !t.Failed(); at += stride {
			c.settle(t, fmt.Sprint("moved at access ", at), func(r *run) { r.MoveAt(at) })
		}
	}
}
