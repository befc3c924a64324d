package main

import (
	"context"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"fmt"

	"github.com/ringfence/ringfence/actor"
)

// Product is the shop's stock of one item. Two customers never both get the last one.
type Product struct{ s *actor.State }

func newProduct(_ context.Context, s *actor.State) (*Product, error) { return &Product{s}, nil }

const firstDelivery = 3

// Left returns how many there are.
func (p *Product) Left(ctx context.Context) (int, error) {
	left, known, err := actor.Get[int](ctx, p.s.Storage(), "left")
	if !known {
		left = firstDelivery
	}
	return left, err
}

// Take takes one from the stock.
func (p *Product) Take(ctx context.Context) error {
	left, err := p.Left(ctx)
	if err != nil {
		return err
	}
	if left == 0 {
		return actor.Fail("sold-out", "%s is sold out", p.s.ID().Key)
	}
	return p.s.Storage().Put(ctx, "left", left-1)
}

// Cart is what one customer has chosen.
type Cart struct{ s *actor.State }

func newCart(_ context.Context, s *actor.State) (*Cart, error) { return &Cart{s}, nil }

// Content is what a cart stores.
type Content struct {
	Products []string
	Chosen   int // number of products ever added, bought or not
}

func (c *Cart) Content(ctx context.Context) (Content, error) {
	content, _, err := actor.Get[Content](ctx, c.s.Storage(), "content")
	return content, err
}

// Add takes a product for the customer. If the cart's node dies after the product was taken, the
// customer tries again. The idempotency key then tells the product that it is the same request.
func (c *Cart) Add(ctx context.Context, product string) error {
	content, err := c.Content(ctx)
	if err != nil {
		return err
	}
	key := fmt.Sprintf("%s/%d", c.s.ID().Key, content.Chosen)
	if err := c.s.Object("Product", product).Call(ctx, "Take", nil, nil,
		actor.Idempotent(key)); err != nil {
		return err
	}
	content.Products, content.Chosen = append(content.Products, product), content.Chosen+1
	return c.s.Storage().Put(ctx, "content", content)
}

// Buy empties the cart and returns what was in it.
func (c *Cart) Buy(ctx context.Context) ([]string, error) {
	content, err := c.Content(ctx)
	if err != nil {
		return nil, err
	}
	return content.Products, c.s.Storage().Put(ctx, "content", Content{Chosen: content.Chosen})
}

// Account is a customer's login.
type Account struct{ s *actor.State }

func newAccount(_ context.Context, s *actor.State) (*Account, error) { return &Account{s}, nil }

type password struct{ Salt, Hash []byte }

// Login checks a password. The first login creates the account.
func (a *Account) Login(ctx context.Context, given string) error {
	stored, known, err := actor.Get[password](ctx, a.s.Storage(), "password")
	if err != nil {
		return err
	}
	if !known {
		stored.Salt = []byte(rand.Text())
	}
	hash, err := pbkdf2.Key(sha256.New, given, stored.Salt, 600_000, sha256.Size)
	switch {
	case err != nil:
		return err
	case !known:
		return a.s.Storage().Put(ctx, "password", password{stored.Salt, hash})
	case subtle.ConstantTimeCompare(hash, stored.Hash) == 0:
		return actor.Fail("wrong-password", "this is not the password of %s", a.s.ID().Key)
	}
	return nil
}
