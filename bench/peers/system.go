package main

import (
	"context"
	"errors"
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
	// A write has so many copies, and its reply waits until so many are synced.
	copies, synced int
	// start starts a new cluster with its data in dir. An error of type missing means that the
	// system is not available here.
	start func(ctx context.Context, e env) (cluster, error)
	// does has the workloads that make sense for the system, and the ways in which it can do each.
	// The first way does what Ringfence does.
	does map[string][]string
	// unlike names the workloads of does in which Ringfence uses another language or protocol. They
	// run only on request, and get no ratio.
	unlike []string
	// extraWarmups is the number of further warm-ups for a system that compiles while it runs.
	extraWarmups int
}

// env is the environment of a cluster.
type env struct {
	dir     string    // its own, empty directory
	cache   string    // keeps installed programs between runs
	install bool      // whether programs may be installed
	log     io.Writer // output of its processes
	family  *family   // starts processes
	shards  int       // shards of Ringfence's cluster; 0: the binary's default
	nodeJS  string    // the --nodejs of its nodes; empty: their default
	binary  string    // the program of its nodes
	release string    // the program of the last release, for --parts
}

// cluster is a running system.
type cluster interface {
	// open makes a target for one drive, with new objects. For a workload that reads, each object
	// has a value.
	open(ctx context.Context, w *workload, way string) (bench.Target, error)
	// cpu returns the processor time that its processes have used.
	cpu() (time.Duration, error)
	// kill ends the processes without the handovers of an orderly stop. close must follow.
	kill()
	// close ends the processes.
	close() error
}

// resizable is a cluster that runs each workload with the number of processes that suits it best.
type resizable interface {
	resize(ctx context.Context, processes int) error
}

// missing is the reason why a system cannot be measured here.
type missing struct{ why string }

func (m *missing) Error() string { return m.why }

func missingf(format string, args ...any) error { return &missing{fmt.Sprintf(format, args...)} }

func isMissing(err error) bool {
	_, ok := errors.AsType[*missing](err)
	return ok
}

// systems returns all systems. Those whose ratios matter most run closest to Ringfence.
func systems() []*system {
	return []*system{ringfenceSystem(), releaseSystem(), natsSystem(), oneNodeSystem(),
		workerdSystem(), etcdSystem(), protoActorSystem(), restateSystem()}
}
