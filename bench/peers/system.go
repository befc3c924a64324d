package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/ringfence/ringfence/bench"
)

// system is a measured product.
type system struct {
	name     string // name in --systems and in tables
	version  string
	settings string // settings that matter for the figures: nodes, durability
	nodes    int
	conns    int // the client's connections to each node, or only to the leader if settings say so
	// start starts a new cluster with its data in dir. An error of type missing means that the
	// system is not available here.
	start func(ctx context.Context, e env) (cluster, error)
	// does has the workloads that make sense for the system, and the ways in which it can do each.
	// The first way does what Ringfence does.
	does map[string][]string
}

// env is the environment of a cluster.
type env struct {
	dir     string    // its own, empty directory
	cache   string    // keeps installed programs between runs
	install bool      // whether programs may be installed
	log     io.Writer // output of its processes
	family  *family   // starts processes
	shards  int       // shards of Ringfence's cluster
	nodeJS  string    // the --nodejs of its nodes; empty: their default
}

// cluster is a running system.
type cluster interface {
	// open makes a target for one drive, with new objects. For a workload that reads, each object
	// has a value.
	open(ctx context.Context, w *workload, way string) (bench.Target, error)
	// cpu returns the processor time that its processes have used.
	cpu() (time.Duration, error)
	// close ends the processes.
	close() error
}

// missing is the reason why a system cannot be measured here.
type missing struct{ why string }

func (m *missing) Error() string { return m.why }

func missingf(format string, args ...any) error { return &missing{fmt.Sprintf(format, args...)} }

// systems returns all systems, Ringfence first.
func systems() []*system {
	return []*system{ringfenceSystem(), etcdSystem(), natsSystem(), protoActorSystem(),
		workerdSystem(), restateSystem(), fewShardsSystem()}
}
