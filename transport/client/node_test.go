package client_test

import (
	"context"
	"log/slog"
	"os"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/node"
)

// startNode runs a cluster of one node for an example, and returns its address. stop ends it.
func startNode() (addr string, stop func()) {
	dir, err := os.MkdirTemp("", "example")
	if err != nil {
		panic(err)
	}
	cfg := node.Config{Data: dir, Listen: "127.0.0.1:0", Shards: 4,
		Logger: slog.New(slog.DiscardHandler)}
	addr, end := runNode(cfg, stock.Counter())
	return addr, func() {
		end()
		_ = os.RemoveAll(dir) // a directory for temporary files
	}
}

// runNode returns when the node serves.
func runNode(cfg node.Config, classes ...actor.Class) (addr string, stop func()) {
	n, err := node.New(cfg, classes...)
	if err != nil {
		panic(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	select {
	case <-n.Serving():
	case err := <-ended:
		panic(err)
	}
	return n.Addr(), func() {
		cancel()
		if err := <-ended; err != nil {
			panic(err)
		}
	}
}
