package stock_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"os"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/transport/client"
)

func ExampleCounter() {
	dir, err := os.MkdirTemp("", "example")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	cfg := node.Config{Data: dir, Listen: "127.0.0.1:0", Shards: 4,
		Logger: slog.New(slog.DiscardHandler)}

	classes := []actor.Class{stock.Counter()}
	use := func(ctx context.Context, c *client.Client) error {
		n, err := stock.NewCounterRef(c, "visits").Increment(ctx, 3)
		fmt.Println(n)
		return err
	}
	if err := node.With(context.Background(), cfg, classes, use); err != nil {
		fmt.Println(err)
	}
	// Output: 3
}
