package node

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/ringfence/ringfence/node/internal/overlap"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

// A member that has lost its disk, and has no --join, founds a second cluster, whose callers see
// other data. The rule: a founder stops for good if another cluster counts on its address while its
// own is new. Later, or once a node has joined, its data may matter more, and only doctor reports
// the overlap.

// recordClaim has the overlap.Claim for which the node has stopped. Without it, a supervisor's next
// start would find a founded cluster, and serve it.
const recordClaim = "address-claimed"

const (
	founderTime = 10 * time.Minute // for which a cluster is new; its rival may be rebooting
	// listenTime is how long a founder waits before it serves. Members redial once a second.
	listenTime = 1250 * time.Millisecond
	// gossipTime is how long it waits for the name and the addresses of a cluster that has dialed.
	gossipTime = 30 * time.Second
	claimPoll  = 50 * time.Millisecond
)

// claimedError ends a founder at whose address another cluster expects a member.
type claimedError struct {
	overlap.Claim
	data string
}

func (e *claimedError) Error() string {
	join := cmp.Or(strings.Join(e.Join, ","), "set to a member's --gossip address")
	return fmt.Sprintf("cannot serve: this node has founded a new cluster, but cluster %s counts on "+
		"its address, as after a lost disk; to return to that cluster, move %s aside, start the "+
		"node with --join %s (restore --survivors can read anything that was written here), and run "+
		"remove with the lost member's ID, which status shows; to keep a separate cluster, give it "+
		"another --cluster-name", e.Cluster, e.data, join)
}

// checkClaim refuses a directory whose node has stopped for a claim, unless it has another name.
func (n *Node) checkClaim() error {
	b, found, err := n.engine.Record(recordClaim)
	if err != nil || !found {
		return err
	}
	e := &claimedError{data: n.cfg.Data}
	if err := json.Unmarshal(b, &e.Claim); err != nil {
		return n.engine.Damaged(fmt.Errorf("record %s: %w", recordClaim, err))
	}
	if n.cfg.ClusterName == "" || n.cfg.ClusterName == e.Name {
		return e
	}
	return n.engine.DeleteRecord(recordClaim)
}

// storeClaim returns the error for a claim, once the next start would return it too.
func (n *Node) storeClaim(c *overlap.Claim) error {
	b, err := json.Marshal(c)
	if err == nil {
		err = n.engine.PutRecord(recordClaim, b)
	}
	return errors.Join(&claimedError{*c, n.cfg.Data}, err)
}

func (n *Node) describeFounder() overlap.Founder {
	return overlap.Founder{Cluster: n.engine.Identity().Cluster, Name: n.cfg.ClusterName,
		Gossip: n.self.GossipAddr, Size: len(n.bootstrap.Founders())}
}

// guardFounding applies the rule to a node that had no cluster at its start. It returns when the
// node may serve, or has been ended.
func (n *Node) guardFounding(ctx context.Context, wg *sync.WaitGroup) {
	f := n.describeFounder()
	if f.Size == 0 {
		return
	}

	listened := make(chan struct{})
	mayServe := sync.OnceFunc(func() { close(listened) })
	wg.Go(func() {
		defer mayServe()
		if c := n.awaitClaim(ctx, f, mayServe); c != nil {
			n.end(n.storeClaim(c))
		}
	})
	<-listened
}

// awaitClaim returns nil once the cluster is no longer new, or ctx ends.
func (n *Node) awaitClaim(ctx context.Context, f overlap.Founder, mayServe func()) *overlap.Claim {
	began := time.Now()
	for age := time.Duration(0); age < founderTime; age = time.Since(began) {
		if r := n.known.Ring(); r != nil && len(r.Members()) > f.Size {
			return nil
		}
		c := n.overlaps.FindClaim(f)
		if c != nil && c.IsSure {
			return c
		}

		if c == nil && (age >= listenTime || !n.listensFirst()) || age >= gossipTime {
			f.IsServing = true
			mayServe()
		}
		if sleep.For(ctx, max(claimPoll, min(age/10, time.Second))) != nil {
			return nil
		}
	}
	return nil
}

// listensFirst reports whether a founder waits for listenTime, so that it acknowledges no call that
// is lost. One with --join has asked its seeds instead, and nobody counts on a port that was drawn.
func (n *Node) listensFirst() bool {
	if m := n.cfg.wired().Machine; m != nil && !m.IsReused {
		return false
	}
	return len(n.cfg.Join) == 0 && !n.cfg.wired().IsDevelopment &&
		!strings.HasSuffix(n.cfg.Listen, ":0")
}

// completeClaim waits for the addresses of the cluster for which the node has stopped, if it has
// stopped before that cluster gossiped.
func (n *Node) completeClaim(ctx context.Context) {
	e, ok := errors.AsType[*claimedError](n.failed())
	if !ok || len(e.Join) > 0 {
		return
	}
	component(n.log, "node").Error("another cluster counts on this address, so this node does not "+
		"serve; waiting to learn that cluster's addresses", "other", e.Cluster)

	ctx, cancel := context.WithTimeout(ctx, gossipTime)
	defer cancel()
	for sleep.For(ctx, claimPoll) == nil {
		c := e.Claim
		if c.Join = n.overlaps.ListSeeds(n.describeFounder(), c.Cluster); len(c.Join) > 0 {
			err := n.storeClaim(&c)
			n.mu.Lock()
			n.failure = err
			n.mu.Unlock()
			return
		}
	}
}
