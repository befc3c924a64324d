package bench_test

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/bench/suite"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/ring/util/freeport"
	"github.com/ringfence/ringfence/transport/client"
)

// BenchmarkWorkload runs workloads on three nodes in this process, so that one profile has it all.
// Give it a number of operations, such as -benchtime 60000x.
func BenchmarkWorkload(b *testing.B) {
	suite.EaseGC()
	e := inProcess(b)
	for _, name := range []string{"spread", "messages", "steps"} {
		b.Run(name, func(b *testing.B) {
			w, err := suite.Lookup(name)
			if err != nil {
				b.Fatal(err)
			}
			o := w.Short
			o.Limit, o.Window, o.Warmup = b.N+1, time.Hour, 0
			r, err := w.Run(b.Context(), e, o, 1)
			if err != nil || !r.Check.OK {
				b.Fatal(r, err)
			}
			b.ReportMetric(r.CPUPerOp, "cpu-µs/op")
		})
	}
}

// inProcess starts three nodes with real disks and connections.
func inProcess(b *testing.B, more ...actor.Class) *suite.Env {
	e, _ := inProcessWith(b, func(*node.Config) []actor.Class { return more })
	return e
}

// inProcessWith lets prepare change the settings of each node, and return its further classes.
func inProcessWith(b *testing.B,
	prepare func(*node.Config) []actor.Class) (*suite.Env, []*node.Node) {
	gossips := make([]string, 3)
	for i := range gossips {
		var err error
		if gossips[i], err = freeport.Addr(); err != nil {
			b.Fatal(err)
		}
	}
	var nodes []*node.Node
	for _, gossip := range gossips {
		cfg := node.Config{Data: b.TempDir(), Listen: "127.0.0.1:0", Gossip: gossip,
			Join: gossips, BootstrapExpect: 3, Logger: slog.New(slog.DiscardHandler)}
		classes := append(bench.Classes(), prepare(&cfg)...)
		n, err := node.New(cfg, classes...)
		if err != nil {
			b.Fatal(err)
		}
		nodes = append(nodes, n)
	}
	var running sync.WaitGroup
	b.Cleanup(running.Wait)
	ctx, cancel := context.WithCancel(b.Context())
	b.Cleanup(cancel)
	for _, n := range nodes {
		running.Go(func() {
			if err := n.Run(ctx); err != nil {
				b.Error(err)
				cancel()
			}
		})
	}
	e := &suite.Env{CPU: func() (time.Duration, error) { return 0, nil }} // Drive adds this process
	for _, n := range nodes {
		select {
		case <-n.Serving():
			e.Servers = append(e.Servers, n.Addr())
		case <-ctx.Done():
			b.FailNow()
		}
	}
	cl, err := client.Dial(ctx, e.Servers, nil)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { cl.Close() })
	e.Cluster = cl
	return e, nodes
}
