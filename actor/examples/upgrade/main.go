// Command upgrade changes the storage format of objects while they are in use. The first release of
// a cart stores how many of each item it holds. The second release also stores their price. Each
// cart is upgraded when it is next used. Unused carts keep the old format.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/transport/client"
)

// release1 and release2 are the classes of the two releases of the program. Your program would have
// one class, and the older one would be in the history of its file.
var (
	release1 = actor.Define("Cart", newCart1)
	release2 = actor.Define("Cart", newCart2, actor.StateVersion(1, upgradeCart))
)

// cart1 stores the number of each item under item/NAME.
type cart1 struct{ s *actor.Storage }

func newCart1(_ context.Context, s *actor.State) (*cart1, error) { return &cart1{s.Storage()}, nil }

// Add puts an item into the cart.
func (c *cart1) Add(ctx context.Context, name string) error {
	n, _, err := actor.Get[int](ctx, c.s, "item/"+name)
	if err != nil {
		return err
	}
	return c.s.Put(ctx, "item/"+name, n+1)
}

// Count returns how many items the cart holds.
func (c *cart1) Count(ctx context.Context) (sum int, err error) {
	for e, err := range c.s.All(ctx, actor.ListOptions{Prefix: "item/"}) {
		n := 0
		if err := errors.Join(err, e.Decode(&n)); err != nil {
			return 0, err
		}
		sum += n
	}
	return sum, nil
}

// item is what cart2 stores under item/NAME.
type item struct {
	N     int
	Cents int // unit price
}

// prices stands for a list of prices.
var prices = map[string]int{"umbrella": 1200, "hat": 2500}

// upgradeCart upgrades a cart of the first release to the second.
func upgradeCart(ctx context.Context, s *actor.State, _ int) error {
	for e, err := range s.Storage().All(ctx, actor.ListOptions{Prefix: "item/"}) {
		n := 0
		if err := errors.Join(err, e.Decode(&n)); err != nil {
			return err
		}
		if err := s.Storage().Put(ctx, e.Key,
			item{N: n, Cents: prices[e.Key[len("item/"):]]}); err != nil {
			return err
		}
	}
	return nil
}

type cart2 struct{ s *actor.Storage }

func newCart2(_ context.Context, s *actor.State) (*cart2, error) { return &cart2{s.Storage()}, nil }

// Add puts an item into the cart. The first one of its kind sets the price.
func (c *cart2) Add(ctx context.Context, name string) error {
	i, found, err := actor.Get[item](ctx, c.s, "item/"+name)
	if err != nil {
		return err
	}
	if !found {
		i.Cents = prices[name]
	}
	i.N++
	return c.s.Put(ctx, "item/"+name, i)
}

// Count returns how many items the cart holds.
func (c *cart2) Count(ctx context.Context) (int, error) {
	n, _, err := c.sum(ctx)
	return n, err
}

// Total returns the price of all items, in cents.
func (c *cart2) Total(ctx context.Context) (int, error) {
	_, cents, err := c.sum(ctx)
	return cents, err
}

func (c *cart2) sum(ctx context.Context) (n, cents int, _ error) {
	for e, err := range c.s.All(ctx, actor.ListOptions{Prefix: "item/"}) {
		var i item
		if err := errors.Join(err, e.Decode(&i)); err != nil {
			return 0, 0, err
		}
		n, cents = n+i.N, cents+i.N*i.Cents
	}
	return n, cents, nil
}

func main() {
	dir, err := os.MkdirTemp("", "upgrade")
	if err == nil {
		defer os.RemoveAll(dir)
		err = run(context.Background(), dir, os.Stdout)
	}
	if err != nil {
		log.Fatal(err)
	}
}

// run fills a cart with the first release, updates the node, and tries to go back.
func run(ctx context.Context, dir string, out io.Writer) error {
	err := with(ctx, dir, release1, func(cart actor.Ref) error {
		return errors.Join(cart.Call(ctx, "Add", "umbrella", nil),
			cart.Call(ctx, "Add", "hat", nil))
	})
	if err != nil {
		return err
	}
	err = with(ctx, dir, release2, func(cart actor.Ref) error {
		cents, err := actor.Call[int](ctx, cart, "Total", nil)
		fmt.Fprintf(out, "the second release: the cart costs %d cents\n", cents)
		return err
	})
	if err != nil {
		return err
	}
	return with(ctx, dir, release1, func(cart actor.Ref) error {
		err := cart.Call(ctx, "Add", "hat", nil)
		if !errors.Is(err, actor.ErrNewerState) {
			return fmt.Errorf("the first release must not touch the cart any more: %w", err)
		}
		fmt.Fprintf(out, "the first release again: %v\n", err)
		return nil
	})
}

func with(ctx context.Context, dir string, cart actor.Class, fn func(cart actor.Ref) error) error {
	cfg := node.Config{Data: dir, Listen: "127.0.0.1:0"}
	return node.With(ctx, cfg, []actor.Class{cart},
		func(_ context.Context, c *client.Client) error {
			return fn(c.Object("Cart", "ann"))
		})
}
