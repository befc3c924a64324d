package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

const (
	// turnTime is how long the driver's loop may take for one iteration. It normally iterates at
	// least once a tick, so its leases have long expired by then.
	turnTime = 5 * time.Second
	turnLook = 5 * time.Millisecond
)

// sick returns the reason why this process is unhealthy, or nil. A node that only waits for other
// nodes is healthy.
func (a *Admin) sick(ctx context.Context) error {
	if err := a.cfg.Failure(); err != nil {
		return fmt.Errorf("the node is exiting: %w", err)
	}
	groups := a.cfg.Groups()
	if groups == nil {
		return nil // it runs nothing yet
	}
	if t := groups.DiskStall(); t > 0 {
		return fmt.Errorf(
			"the disk has not finished a write for %v: other nodes take over this node's shards",
			t.Round(time.Second))
	}
	return turns(ctx, func() uint64 { return groups.Stats().Rounds })
}

// turns waits for the next iteration of the driver's loop. It polls a counter instead of sending a
// request, because the probes' requests would pile up if the loop hangs.
func turns(ctx context.Context, count func() uint64) error {
	first, began := count(), time.Now()
	ctx, cancel := context.WithTimeout(ctx, turnTime)
	defer cancel()
	for count() == first {
		if sleep.For(ctx, turnLook) != nil {
			return fmt.Errorf(
				"the Raft driver has made no progress for %v: the disk or the CPU is stuck",
				time.Since(began).Round(10*time.Millisecond))
		}
	}
	return nil
}

// ready returns the text of a successful readiness probe. A node with problems lists them but stays
// ready, because platforms kill a node that is not.
func (a *Admin) ready() string {
	if s := a.trouble(); s != "" {
		return "ready, but " + s
	}
	return "ready"
}

// unready returns the reason why calls should not be sent to this node, or nil.
func (a *Admin) unready(draining <-chan struct{}) error {
	if d := a.cfg.Data.Disk(); d.Stalled >= stalledTime {
		return errors.New(diskTrouble(d))
	}
	select {
	case <-draining:
		return errors.New("the node is stopping: its shards go to other nodes")
	default:
	}
	r, groups, alone := a.cfg.Ring(), a.cfg.Groups(), a.cfg.Data.Identity().Cluster.IsZero()
	if r != nil {
		if me, ok := r.Member(a.cfg.Node); ok && me.State == ring.Leaving {
			return errors.New("the node is leaving the cluster: its replicas move to other nodes")
		}
	}
	select {
	case <-a.cfg.Unready:
		return errors.New("the node is about to stop")
	default:
	}
	if a.serving() {
		return a.catchingUp(groups)
	}
	switch {
	case alone && a.cfg.Expect > 0:
		return fmt.Errorf("no cluster yet: waiting until %d nodes list each other", a.cfg.Expect)
	case alone:
		return errors.New("no cluster yet: waiting for one of the nodes of --join to admit this " +
			"node; its log has the cause")
	case r == nil || groups == nil:
		return errors.New("no ring yet: waiting for the system shard, or for a node that has one")
	}
	if slices.Contains(a.listUnreachable(), a.cfg.Node) {
		return fmt.Errorf("other nodes cannot reach this node at %s; %s", a.cfg.Addr,
			adviceOnAddress)
	}
	c := countShards(a.cfg.Node, r, groups)
	return fmt.Errorf("waiting for the owners of %d of the %d shards that have a replica here",
		c.replicas-c.known, c.replicas)
}

// rolloutWait returns why no other node may stop yet although this one serves, or nil.
func (a *Admin) rolloutWait() error {
	if what := a.catchUp.unloaded.Load(); what != nil {
		return *what
	}
	return a.newMemberWait()
}

// catchUpWait is how long a probe waits for replicas to catch up. After a short stop that is
// enough, and saves the time until the next probe.
const catchUpWait = 500 * time.Millisecond

// catchingUp returns an error until the node's replicas have caught up for the first time.
func (a *Admin) catchingUp(groups Groups) error {
	if groups == nil {
		return nil // no replica runs
	}
	select {
	case <-a.Ready():
		return nil
	case <-time.After(catchUpWait):
		return fmt.Errorf("catching up: %d replicas here are behind their leaders",
			max(a.catchUp.behind.Load(), 1))
	}
}

func (a *Admin) serving() bool {
	select {
	case <-a.cfg.Serving:
		return true
	default:
		return false
	}
}
