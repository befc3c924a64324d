// Command order reserves stock, charges a wallet and books a parcel. Each of them is an object. An
// order is a flow: it is done completely or not at all, even if a step is refused or nodes die
// between steps. Each step takes effect once, so the supplies need no record of the orders.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/transport/client"
)

// Supply is a class for things that can run out: goods, money in cents, places in a van.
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

// Take takes n from the supply. Its refusal has a name, so an order does not retry it.
func (u *Supply) Take(ctx context.Context, n int64) error {
	left, err := u.Left(ctx)
	if err != nil {
		return err
	}
	if left < n {
		return actor.Fail("short", "%s has %d, %d are wanted", u.s.ID().Key, left, n)
	}
	return u.s.Storage().Put(ctx, "left", left-n)
}

// Item is what an order takes from one supply.
type Item struct {
	From string
	N    int64
}

// order takes the items one by one. If it returns an error, it gives back what it has taken.
func order(f *flow.Flow, items []Item) error {
	for i, item := range items {
		supply := actor.ID{Class: "Supply", Key: item.From}
		if err := f.Call(fmt.Sprint("take ", i), supply, "Take", item.N, nil); err != nil {
			return err
		}
		f.Undo(func() error {
			return f.Call(fmt.Sprint("give back ", i), supply, "Fill", item.N,
				nil)
		})
	}
	return nil
}

func classes() []actor.Class {
	return []actor.Class{
		actor.Define("Supply", NewSupply, actor.Atomic(), actor.Internal("Fill", "Take")),
		flow.Define("Order", 1, order)}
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
			items := []Item{{"umbrellas", 1}, {"ann's wallet", 20_00}, {"van", 1}}
			for _, key := range []string{"monday", "tuesday", "wednesday"} {
				ref := c.Object("Order", key)
				if err := ref.Call(ctx, "Start", items, nil); err != nil {
					return err
				}
				s, err := wait(ctx, ref)
				if err != nil {
					return err
				}
				fmt.Fprintf(out, "%s: %s %s\n", key, s.State, s.Error)
			}
			left, err := actor.Call[int64](ctx, c.Object("Supply", "umbrellas"), "Left", nil)
			fmt.Fprintf(out, "%d umbrellas are left\n", left)
			return err
		})
}

// wait returns the status of an order when it has ended. It only reads, so it asks again if a node
// dies.
func wait(ctx context.Context, order actor.Ref) (flow.Status, error) {
	for {
		s, err := actor.Call[flow.Status](ctx, order, "Status", nil)
		if s.State == "done" || s.State == "failed" || ctx.Err() != nil {
			return s, err
		}
		time.Sleep(10 * time.Millisecond)
	}
}
