package docs_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
)

// Invoice charges a customer once, through a payment provider.
type Invoice struct {
	s        *actor.State
	provider Provider
}

type Charge struct {
	Key   string // the provider ignores a second request with this key
	Cents int
	State string // open, paid or declined
}

// Pay only stores the payment. The schedule sends it.
func (v *Invoice) Pay(ctx context.Context, cents int) error {
	_, known, err := actor.Get[Charge](ctx, v.s.Storage(), "charge")
	if err != nil || known {
		return err
	}
	if err := v.s.Storage().Put(ctx, "charge", Charge{rand.Text(), cents, "open"}); err != nil {
		return err
	}
	return v.s.Schedule(ctx, "submit", actor.At(time.Now()), "Submit", nil)
}

func (v *Invoice) Submit(ctx context.Context) error {
	c, _, err := actor.Get[Charge](ctx, v.s.Storage(), "charge")
	if err != nil || c.State != "open" {
		return err
	}
	err = v.s.Await(ctx, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		return v.provider.Charge(ctx, c.Key, c.Cents)
	})
	switch {
	case err == nil:
		c.State = "paid"
	case errors.Is(err, ErrDeclined):
		c.State = "declined"
	default: // the provider may have charged: the retry sends the same key
		return err
	}
	return v.s.Storage().Put(ctx, "charge", c)
}

type Provider interface {
	Charge(ctx context.Context, key string, cents int) error
}

var ErrDeclined = errors.New("declined")

// lossyProvider charges once for each key, but its replies are lost until a given time.
type lossyProvider struct {
	until   time.Time
	mu      sync.Mutex
	charged map[string]int
}

func (p *lossyProvider) Charge(_ context.Context, key string, cents int) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.charged[key] = cents
	if time.Now().Before(p.until) {
		return errors.New("connection reset")
	}
	return nil
}

// TestInvoice: the customer pays once, wherever the object moves, and though the provider is down
// for minutes.
func TestInvoice(t *testing.T) {
	for access := range 16 {
		t.Run(fmt.Sprint("move at ", access), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := &lossyProvider{until: time.Now().Add(4 * time.Minute),
					charged: map[string]int{}}
				class := actor.Define("Invoice",
					func(_ context.Context, s *actor.State) (*Invoice, error) {
						return &Invoice{s, p}, nil
					})
				invoice := actortest.New[*Invoice](t, class, "17",
					actortest.Logger(slog.New(slog.DiscardHandler)))
				invoice.MoveAt(access)
				if invoice.Call(t.Context(), "Pay", 500, nil) != nil {
					if err := invoice.Call(t.Context(), "Pay", 500, nil); err != nil {
						t.Fatal(err)
					}
				}
				invoice.Advance(10 * time.Minute)
				var c Charge
				if err := invoice.Stored()["charge"].Decode(&c); err != nil {
					t.Fatal(err)
				}
				p.mu.Lock()
				defer p.mu.Unlock()
				if c.State != "paid" || len(p.charged) != 1 || p.charged[c.Key] != 500 {
					t.Errorf("stored %+v, charged %v", c, p.charged)
				}
			})
		})
	}
}
