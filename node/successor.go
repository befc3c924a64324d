package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringfence/ringfence/node/internal/backup"
	"github.com/ringfence/ringfence/ring"
)

// ErrReplaced means that another cluster was restored from this node's to replace it. The node
// will not run again, so do not restart it.
var ErrReplaced = errors.New("this cluster has been replaced")

const (
	// recordSuccessor has the ID of the cluster for which the node has stood down. So it refuses to
	// start even without the bucket.
	recordSuccessor = "successor"
	// recordOverruled has the IDs that Config.IgnoreSuccessors has ever named. Otherwise a healthy
	// cluster would stop on the day when somebody tidies its flags.
	recordOverruled = "successors-overruled"
)

// firstLookWait is how long a start waits for the bucket before the node serves calls.
const firstLookWait = time.Second

// checkSuccessors refuses what is not the whole ID of a cluster.
func (c *Config) checkSuccessors() error {
	for _, id := range c.IgnoreSuccessors {
		if _, err := ring.ParseClusterID(id); err != nil {
			return fmt.Errorf("--ignore-successor %.40q: want the cluster's ID, with all 32 digits", id)
		}
	}
	return nil
}

// openSuccession refuses a directory whose node has stood down.
func (n *Node) openSuccession() (s backup.Succession, _ error) {
	overruled, err := n.storeOverruled()
	if err != nil {
		return s, err
	}
	s.IsOverruled = func(c ring.ClusterID) bool { return slices.Contains(overruled, c.String()) }
	s.BeginWork = sync.OnceFunc(func() { close(n.workBegins) })
	s.StandDown = func(c ring.ClusterID) {
		n.end(errors.Join(n.explainReplaced(c.String()),
			n.engine.PutRecord(recordSuccessor, []byte(c.String()))))
	}

	b, found, err := n.engine.Record(recordSuccessor)
	if found && !slices.Contains(overruled, string(b)) {
		return s, n.explainReplaced(string(b))
	}
	return s, err
}

// storeOverruled adds Config.IgnoreSuccessors to their record, and returns all.
func (n *Node) storeOverruled() ([]string, error) {
	b, _, err := n.engine.Record(recordOverruled)
	if err != nil {
		return nil, err
	}

	all := strings.Fields(string(b))
	known := len(all)
	for _, given := range n.cfg.IgnoreSuccessors {
		if id, _ := ring.ParseClusterID(given); !slices.Contains(all, id.String()) {
			all = append(all, id.String())
		}
	}
	if len(all) == known {
		return all, nil
	}
	return all, n.engine.PutRecord(recordOverruled, []byte(strings.Join(all, " ")))
}

func (n *Node) explainReplaced(successor string) error {
	return fmt.Errorf("cannot serve: %w by cluster %s, which was restored from it; use that "+
		"one. The data stays in %s. If that was a mistake, stop the successor, move its directory "+
		"out of the backup, and start all nodes with --ignore-successor %[2]s", ErrReplaced,
		successor, n.cfg.Data)
}

// watchSuccessors starts the watch, and gives the bucket a moment. Mostly it answers, so a replaced
// node that returns serves no call either.
func (n *Node) watchSuccessors(ctx context.Context, wg *sync.WaitGroup) {
	if n.backup.Bucket() == nil {
		close(n.workBegins)
		return
	}

	first, looked := context.WithTimeout(ctx, firstLookWait)
	defer looked()
	wg.Go(func() { n.backup.WatchSuccessors(ctx, n.engine.Identity().Cluster, looked) })
	<-first.Done()
}
