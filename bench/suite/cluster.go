package suite

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/bench"
	"github.com/ringfence/ringfence/node/ops"
)

// Cluster is a Ringfence cluster as its callers see it. A *client.Client is one.
type Cluster interface {
	Object(class, key string) actor.Ref
	// Request sends a named request to the node at a --listen address.
	Request(ctx context.Context, addr, name string, body []byte) ([]byte, error)
}

// Nodes controls a cluster's processes, for workloads that stop or add nodes. A node's name is its
// --listen address.
type Nodes interface {
	Addrs() []string // the nodes that are running
	// Fault applies a fault to a node. Stop and Kill return when the process has exited, Start as
	// soon as it has started.
	Fault(ctx context.Context, f Fault, addr string) error
	// Add starts one more node and returns its address.
	Add(ctx context.Context) (addr string, err error)
}

// Fault is something that a workload does to a node.
type Fault string

const (
	Kill   Fault = "kill"   // SIGKILL
	Pause  Fault = "pause"  // SIGSTOP
	Resume Fault = "resume" // SIGCONT
	Stop   Fault = "stop"   // SIGTERM, and wait until it has ended
	Start  Fault = "start"  // start it again, with its data
)

// Env is the environment of a workload.
type Env struct {
	Cluster Cluster
	Servers []string // the nodes' --listen addresses; a workload that only calls needs none
	Web     []string // --web addresses of nodes; nil: not known
	Nodes   Nodes    // nil if the processes cannot be controlled
	// number of local processes that were started for this; 0 if the cluster was running already
	Started int
	Conns   int // connections per node
	Machine bench.Machine
	// Metrics returns the metrics without labels that a node serves at --http. It is nil if they
	// are not available.
	Metrics func(ctx context.Context, addr string) (map[string]float64, error)
	// CPU returns the processor time of all nodes so far, including those that have ended. It is
	// nil if it is not available.
	CPU func() (time.Duration, error)
	// OnProgress may be nil.
	OnProgress func(bench.Progress)
	// Prefix begins the key of each object of a run, so that they can be removed. Give each run a
	// NewPrefix. If it is empty, the run chooses.
	Prefix string

	pause func(context.Context, time.Duration) // see Hooks
}

// name returns a node's name for the time line: its number if it was started here, otherwise its
// address.
func (e *Env) name(addr string) string {
	for i, a := range e.Servers {
		if a == addr && e.Started > 0 {
			return fmt.Sprintf("node %d", i+1)
		}
	}
	if e.Started > 0 {
		return "a new node"
	}
	return addr
}

var errNoServers = errors.New("cannot ask the nodes: Env.Servers is empty; set their addresses")

// status returns the status from the first server that answers.
func (e *Env) status(ctx context.Context) (*ops.Status, error) {
	if len(e.Servers) == 0 {
		return nil, errNoServers
	}

	var all []error
	for _, addr := range e.Servers {
		s, err := e.statusOf(ctx, addr)
		if err == nil {
			return s, nil
		}
		all = append(all, fmt.Errorf("%s: %w", addr, err))
	}
	return nil, errors.Join(all...)
}

// askTime bounds one request to a node, which may have to ask dead ones.
const askTime = 5 * time.Second

func (e *Env) statusOf(ctx context.Context, addr string) (*ops.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	return ops.At(e.Cluster, addr).Status(ctx)
}

// where returns the owner and the replicas of an object.
func (e *Env) where(ctx context.Context, class, key string) (*ops.Where, error) {
	w, err := ops.At(e.Cluster, e.Servers...).Where(ctx, actor.ID{Class: class, Key: key})
	if err != nil {
		return nil, fmt.Errorf("cannot find the owner of %s/%s: %w", class, key, err)
	}
	return w, nil
}

// whole waits until each of the nodes sees all of them up and an owner for every shard. If settled
// is set, it also waits until no shard moves and the shards are spread evenly.
func (e *Env) whole(ctx context.Context, addrs []string, settled bool) error {
	if len(addrs) == 0 {
		return errors.New("no node is running")
	}
	limit := time.NewTimer(wholeTime)
	defer limit.Stop()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		err := e.lacks(ctx, addrs, settled)
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-limit.C:
			return fmt.Errorf("the cluster has not recovered after %v: %w", wholeTime, err)
		case <-tick.C:
		}
	}
}

// wholeTime is how long a cluster may take until it is whole.
const wholeTime = 3 * time.Minute

// lacks returns an error for the first node that does not see a whole cluster.
func (e *Env) lacks(ctx context.Context, addrs []string, settled bool) error {
	for _, addr := range addrs {
		s, err := e.statusOf(ctx, addr)
		if err != nil {
			return fmt.Errorf("%s: %w", addr, err)
		}
		up := 0
		low, high := shares(s.Shards, len(s.Nodes))
		for _, n := range s.Nodes {
			if n.State == "up" {
				up++
			}
			if settled && (n.Owned < low || n.Owned > high) {
				return fmt.Errorf("as %s sees it, %s owns %d of %d shards", addr, n.Addr, n.Owned,
					s.Shards)
			}
		}
		switch {
		case up < len(addrs):
			return fmt.Errorf("as %s sees it, %d of %d nodes are up", addr, up, len(addrs))
		case s.Unowned > 0:
			return fmt.Errorf("as %s sees it, %d of %d shards have no owner", addr, s.Unowned,
				s.Shards)
		case settled && len(s.Moves) > 0:
			return fmt.Errorf("as %s sees it, %d replicas are moving", addr, len(s.Moves))
		}
	}
	return nil
}

// shares returns the minimum and maximum number of shards that a node owns in a balanced cluster.
// The maximum is a quarter above an equal share. The minimum is half of an equal share, or less if
// the other nodes may own the rest.
func shares(shards, nodes int) (low, high int) {
	even := float64(shards) / float64(nodes)
	high = int(math.Ceil(1.25 * even))
	return max(1, min(int(even/2), shards-(nodes-1)*high)), high
}

// metric returns the sum of one metric over some nodes.
func (e *Env) metric(ctx context.Context, addrs []string, name string) (sum float64, err error) {
	all, err := e.metrics(ctx, addrs)
	for _, m := range all {
		v, ok := m[name]
		if !ok {
			return 0, fmt.Errorf("a node does not serve the metric %s", name)
		}
		sum += v
	}
	return sum, err
}

// metrics returns the metrics of some nodes, in their order.
func (e *Env) metrics(ctx context.Context, addrs []string) ([]map[string]float64, error) {
	if e.Metrics == nil {
		return nil, errors.New("cannot read the nodes' metrics, which this workload needs")
	}
	var all []map[string]float64
	for _, addr := range addrs {
		m, err := e.Metrics(ctx, addr)
		if err != nil {
			return nil, fmt.Errorf("cannot read the metrics of the node at %s: %w", addr, err)
		}
		all = append(all, m)
	}
	return all, nil
}
