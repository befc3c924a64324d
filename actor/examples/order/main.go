// Command order reserves stock, charges a wallet and books a parcel. Each of them is an object. An
// order is done completely or not at all, even if a step is refused or nodes die between steps. It
// stores its progress, and its alarm takes the next step. A step may be sent again, so it must take
// effect only once.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/transport/client"
)

// Supply is a class for things that can run out: goods, money in cents, places in a van. It stores
// how much is left, and under by/ORDER/INDEX what each step of an order has taken.
type Supply struct{ s *actor.State }

func NewSupply(_ context.Context, s *actor.State) (*Supply, error) { return &Supply{s}, nil }

// Left returns how much is left.
func (u *Supply) Left(ctx context.Context) (int64, error) {
	n, _, err := actor.Get[int64](ctx, u.s.Storage(), "left")
	return n, err
}

// Fill adds n to the supply.
func (u *Supply) Fill(ctx context.Context, n int64) error {
	left, err := u.Left(ctx)
	if err != nil {
		return err
	}
	return u.s.Storage().Put(ctx, "left", left+n)
}

// Step is what an order takes from one supply.
type Step struct {
	Order, From string
	Index       int // position in the order, which may name a supply twice
	N           int64
}

func (p Step) key() string { return fmt.Sprintf("by/%s/%d", p.Order, p.Index) }

// Take gives an order its part. It does so once, however often the order asks.
func (u *Supply) Take(ctx context.Context, p Step) error {
	left, err := u.Left(ctx)
	if err != nil {
		return err
	}
	_, known, err := actor.Get[int64](ctx, u.s.Storage(), p.key())
	if err != nil || known {
		return err
	}
	if left < p.N {
		return actor.Fail("short", "%s has %d, %d are wanted", u.s.ID().Key, left, p.N)
	}
	return u.s.Storage().PutMany(ctx, map[string]any{"left": left - p.N, p.key(): p.N})
}

// GiveBack undoes Take. It keeps a record of the step, so that a Take that arrives late takes
// nothing.
func (u *Supply) GiveBack(ctx context.Context, p Step) error {
	taken, _, err := actor.Get[int64](ctx, u.s.Storage(), p.key())
	if err != nil {
		return err
	}
	if err := u.Fill(ctx, taken); err != nil {
		return err
	}
	return u.s.Storage().Put(ctx, p.key(), 0)
}

// Order is the class that takes the steps.
type Order struct{ s *actor.State }

func NewOrder(_ context.Context, s *actor.State) (*Order, error) { return &Order{s}, nil }

// Progress is what an order stores.
type Progress struct {
	Steps   []Step
	Taken   int    // steps that were taken and not undone
	Refused string // why the order failed; its steps are then undone
	Over    bool
}

// Place stores the steps and sets the alarm in one batch. Placing the same order again changes
// nothing.
func (o *Order) Place(ctx context.Context, steps []Step) error {
	if p, err := o.Progress(ctx); err != nil || p.Steps != nil {
		return err
	}
	if len(steps) == 0 {
		return actor.Fail("empty", "an order needs at least one step")
	}
	for i := range steps {
		steps[i].Order, steps[i].Index = o.s.ID().Key, i
	}
	if err := o.s.Storage().Put(ctx, "progress", Progress{Steps: steps}); err != nil {
		return err
	}
	return o.s.Storage().SetAlarm(ctx, time.Now())
}

// Progress returns how far the order has come.
func (o *Order) Progress(ctx context.Context) (Progress, error) {
	p, _, err := actor.Get[Progress](ctx, o.s.Storage(), "progress")
	return p, err
}

// Alarm takes or undoes one step and sets the next alarm. If its node dies, it runs again on
// another node.
func (o *Order) Alarm(ctx context.Context, _ actor.AlarmInfo) error {
	p, err := o.Progress(ctx)
	if err != nil {
		return err
	}
	next := time.Now()
	switch err := o.step(ctx, &p); {
	case errors.Is(err, actor.Fail("short", "")):
		p.Refused = err.Error()
	case err != nil: // the step may or may not have run, so retry it
		o.s.Logger().Warn("a step waits", "error", err)
		next = next.Add(time.Second)
	}
	if p.Over = p.Refused == "" && p.Taken == len(p.Steps) ||
		p.Refused != "" && p.Taken == 0; !p.Over {
		if err := o.s.Storage().SetAlarm(ctx, next); err != nil {
			return err
		}
	}
	return o.s.Storage().Put(ctx, "progress", p)
}

func (o *Order) step(ctx context.Context, p *Progress) error {
	step, method, change := p.Taken, "Take", 1
	if p.Refused != "" {
		step, method, change = p.Taken-1, "GiveBack", -1
	}
	err := o.s.Object("Supply", p.Steps[step].From).Call(ctx, method, p.Steps[step], nil)
	if err == nil {
		p.Taken += change
	}
	return err
}

func classes() []actor.Class {
	return []actor.Class{actor.Define("Supply", NewSupply), actor.Define("Order", NewOrder)}
}

func main() {
	dir, err := os.MkdirTemp("", "order")
	if err == nil {
		defer os.RemoveAll(dir)
		err = run(context.Background(), dir, os.Stdout)
	}
	if err != nil {
		log.Fatal(err)
	}
}

// run starts a node in this process and orders umbrellas until the money is gone.
func run(ctx context.Context, dir string, out io.Writer) error {
	return node.With(ctx, node.Config{Data: dir, Listen: "127.0.0.1:0"}, classes(),
		func(ctx context.Context, c *client.Client) error {
			for name, n := range map[string]int64{"umbrellas": 10, "ann's wallet": 50_00,
				"van": 10} {
				if err := c.Object("Supply", name).Call(ctx, "Fill", n, nil); err != nil {
					return err
				}
			}
			for _, order := range []string{"monday", "tuesday", "wednesday"} {
				ref := c.Object("Order", order)
				if err := ref.Call(ctx, "Place", []Step{{From: "umbrellas", N: 1},
					{From: "ann's wallet", N: 20_00}, {From: "van", N: 1}}, nil); err != nil {
					return err
				}
				p, err := wait(ctx, ref)
				if err != nil {
					return err
				}
				fmt.Fprintf(out, "%s: %d steps taken %s\n", order, p.Taken, p.Refused)
			}
			left, err := actor.Call[int64](ctx, c.Object("Supply", "umbrellas"), "Left", nil)
			fmt.Fprintf(out, "%d umbrellas are left\n", left)
			return err
		})
}

// wait returns the order when it is done. It only reads, so it asks again if a node dies.
func wait(ctx context.Context, order actor.Ref) (Progress, error) {
	for {
		p, err := actor.Call[Progress](ctx, order, "Progress", nil)
		if err == nil && p.Over || ctx.Err() != nil {
			return p, err
		}
		time.Sleep(10 * time.Millisecond)
	}
}
