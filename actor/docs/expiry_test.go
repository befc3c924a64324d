package docs_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/actortest"
)

// Basket is deleted 30 days after its last change.
type Basket struct{ s *actor.State }

func (b *Basket) Add(ctx context.Context, item string) error {
	if err := b.s.Storage().Put(ctx, item, true); err != nil {
		return err
	}
	return b.s.Storage().SetExpiry(ctx, time.Now().AddDate(0, 0, 30))
}

func TestBasketExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		basket := actortest.New[*Basket](t, actor.Define("Basket",
			func(_ context.Context, s *actor.State) (*Basket, error) { return &Basket{s}, nil }),
			"ann")
		for i, item := range []string{"tea", "milk"} {
			if err := basket.Call(t.Context(), "Add", item, nil); err != nil {
				t.Fatal(err)
			}
			basket.Advance(29 * 24 * time.Hour)
			if len(basket.Stored()) != i+1 {
				t.Errorf("the basket has %v", basket.Stored())
			}
		}
		basket.Advance(25 * time.Hour)
		if len(basket.Stored()) != 0 {
			t.Errorf("the basket still has %v", basket.Stored())
		}
	})
}
