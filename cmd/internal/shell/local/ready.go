package local

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport/client"
)

const (
	readyTimeout = 2 * time.Minute // a cluster that does not serve by then never will
	readyPause   = 50 * time.Millisecond
)

// WaitServing waits until every node sees all nodes up and an owner for every shard. It fails if a
// process ends first.
func (l *Cluster) WaitServing(ctx context.Context) (*ops.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	ended := make(chan error, 1)
	watching := make(chan struct{})
	go func() {
		defer close(watching)
		select {
		case n := <-l.Exits:
			ended <- fmt.Errorf("node %d (pid %d) ended before the cluster was ready: %s", n.Number,
				n.PID(), n.HowEnded())
			cancel()
		case <-ctx.Done():
		}
	}()
	var status *ops.Status
	var err error
	for _, n := range l.All {
		if status, err = n.WaitServing(ctx, len(l.All)); err != nil {
			break
		}
	}
	cancel()
	<-watching
	select {
	case err := <-ended:
		return nil, err
	default:
	}
	return status, err
}

// WaitServing asks one node until it sees that many nodes up and an owner for every shard.
func (n *Node) WaitServing(ctx context.Context, nodes int) (*ops.Status, error) {
	cl, err := client.Dial(ctx, []string{n.Listen}, &client.Options{TLS: n.TLS})
	if err != nil {
		return nil, fmt.Errorf("node %d is not serving: %w", n.Number, err)
	}
	defer cl.Close()
	for {
		s, err := ops.At(cl, n.Listen).Status(ctx)
		if err == nil {
			if err = lacking(s, nodes); err == nil {
				return s, nil
			}
		}
		if sleep.For(ctx, readyPause) != nil {
			return nil, fmt.Errorf("node %d is not serving: %w", n.Number, err)
		}
	}
}

// lacking returns an error that says what a cluster of that many nodes still waits for, or nil.
func lacking(s *ops.Status, nodes int) error {
	up := 0
	for _, m := range s.Nodes {
		if m.State == "up" {
			up++
		}
	}
	switch {
	case up < nodes:
		return fmt.Errorf("%d of %d nodes are up", up, nodes)
	case s.Unowned > 0:
		return fmt.Errorf("%d of %d shards have no owner yet", s.Unowned, s.Shards)
	case len(s.Nodes) == 0:
		return errors.New("the status lists no nodes")
	}
	return nil
}
