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

type Item struct {
	SKU string
	N   int
}

type Cart struct{ db *sqlite.DB }

func NewCart(ctx context.Context, s *actor.State) (*Cart, error) {
	db, err := sqlite.Open(ctx, s, // pending migrations run now, in order
		`CREATE TABLE item (sku TEXT PRIMARY KEY, n INTEGER NOT NULL CHECK (n > 0))`,
		`ALTER TABLE item ADD COLUMN note TEXT`)
	return &Cart{db}, err
}

func (c *Cart) Add(ctx context.Context, i Item) error {
	_, err := c.db.Exec(ctx, `INSERT INTO item (sku, n) VALUES (?, ?)
		ON CONFLICT DO UPDATE SET n = n + excluded.n`, i.SKU, i.N)
	return err // the reply leaves when this is durable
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
			if err := cart.Call(ctx, "Add", Item{sku, 1}, nil); err != nil {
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
