package billing

import (
	"context"
	"errors"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
)

//go:generate go run github.com/ringfence/ringfence/cmd/ringfence gen --out refs.go

// The classes of the package.
var (
	CustomerClass = actor.Define("Customer", newCustomer, actor.Atomic())
	InvoiceClass  = flow.Define("Invoice", 1, settle)
)

// Customer gets an invoice each month.
type Customer struct{ s *actor.State }

func newCustomer(_ context.Context, s *actor.State) (*Customer, error) { return &Customer{s}, nil }

// Bill is the argument of an invoice.
type Bill struct {
	Customer string
	Cents    int
}

func (c *Customer) Subscribe(ctx context.Context, cents int) error {
	return NewCustomerScheduler(c.s).Bill(ctx, "monthly", actor.Cron("0 0 1 * *", ""), cents)
}

func (c *Customer) Bill(ctx context.Context, cents int) error {
	who, month := c.s.ID().Key, actor.Due(ctx).Format("2006-01")
	invoice := NewInvoiceSender(c.s, who+"/"+month)
	return invoice.Start(ctx, Bill{who, cents}, CustomerReplies{}.Started(month))
}

func settle(f *flow.Flow, b Bill) error {
	customer := NewCustomerSteps(f, b.Customer)
	var total int
	if err := customer.Charge("charge", b.Cents, &total); err != nil || total < 1000 {
		return err
	}
	return customer.Charge("discount", -100, nil)
}

// Started notes the month of the last invoice.
func (c *Customer) Started(ctx context.Context, r actor.Reply) error {
	return c.s.Storage().Put(ctx, "month", r.Tag)
}

// Charge adds to what the customer owes, and returns the sum.
func (c *Customer) Charge(ctx context.Context, cents int) (int, error) {
	total, _, err := actor.Get[int](ctx, c.s.Storage(), "total")
	return total + cents, errors.Join(err, c.s.Storage().Put(ctx, "total", total+cents))
}
