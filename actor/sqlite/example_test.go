package sqlite_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"os"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/sqlite"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/transport/client"
)

type Cart struct{ db *sqlite.DB }

type Item struct {
	SKU string
	N   int
}

func NewCart(ctx context.Context, s *actor.State) (*Cart, error) {
	db, err := sqlite.Open(ctx, s, `CREATE TABLE item (sku TEXT PRIMARY KEY, n INTEGER NOT NULL)`)
	return &Cart{db}, err
}

func (c *Cart) Add(ctx context.Context, sku string) error {
	_, err := c.db.Exec(ctx, `INSERT INTO item VALUES (?, 1)
		ON CONFLICT DO UPDATE SET n = n + 1`, sku)
	return err
}

func (c *Cart) Items(ctx context.Context) ([]Item, error) {
	return sqlite.All[Item](ctx, c.db, `SELECT sku, n FROM item ORDER BY sku`)
}

func Example() {
	dir, err := os.MkdirTemp("", "example")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	cfg := node.Config{Data: dir, Listen: "127.0.0.1:0", Shards: 4,
		Logger: slog.New(slog.DiscardHandler)}

	classes := []actor.Class{actor.Define("Cart", NewCart)}
	use := func(ctx context.Context, c *client.Client) error {
		cart := c.Object("Cart", "ada")
		for _, sku := range []string{"tea", "milk", "tea"} {
			if err := cart.Call(ctx, "Add", sku, nil); err != nil {
				return err
			}
		}
		items, err := actor.Call[[]Item](ctx, cart, "Items", nil)
		fmt.Println(items)
		return err
	}
	if err := node.With(context.Background(), cfg, classes, use); err != nil {
		fmt.Println(err)
	}
	// Output: [{milk 1} {tea 2}]
}
