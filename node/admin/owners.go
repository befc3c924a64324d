package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport"
)

// A process that reaches no shard's owner fails /readyz?serving. Otherwise a load balancer would
// keep sending visitors to a node that is cut off, although the others serve everything. Plain
// /readyz stays as it is, because platforms kill on it, and a restart repairs no network.
//
// Only an owner's own answer counts. A replica's hint would not do: a learner never forgets its
// leader, and a node may have no replicas.

const (
	// ownerlessTime exceeds a failover that needs three elections with --timing slow.
	ownerlessTime = 20 * time.Second
	watchPause    = time.Second // between two rounds of a watch
)

// askFunc sends a request to a member.
type askFunc func(ctx context.Context, id ring.NodeID, name string, body []byte) ([]byte, error)

// ownerWatch knows for how long a node or gateway has reached no shard's owner.
type ownerWatch struct {
	lost atomic.Pointer[time.Time] // when the first failed round began; nil after a success
	last ring.NodeID               // the owner that has answered last; only run's goroutine uses it
}

// run calls reaches again and again, until ctx ends.
func (w *ownerWatch) run(ctx context.Context, reaches func() bool) {
	for sleep.For(ctx, watchPause) == nil {
		began := time.Now()
		if reaches() {
			w.lost.Store(nil)
		} else {
			w.lost.CompareAndSwap(nil, &began)
		}
	}
}

// check returns why visitors should go elsewhere, or nil.
func (w *ownerWatch) check() error {
	lost := w.lost.Load()
	if lost == nil || time.Since(*lost) < ownerlessTime {
		return nil
	}
	return fmt.Errorf("cannot reach the owner of any shard, for %v now; repair the network to the "+
		"nodes, or start those that are down", time.Since(*lost).Truncate(time.Second))
}

// askLast reports whether the owner that has answered last still is one.
func (w *ownerWatch) askLast(ctx context.Context, r *ring.Ring, ask askFunc) bool {
	return w.last != 0 && ownsShard(ctx, r, w.last, ask)
}

// askAll reports whether any member answers as an owner.
func (w *ownerWatch) askAll(ctx context.Context, r *ring.Ring, ask askFunc) bool {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	var first atomic.Uint64
	var wg sync.WaitGroup
	for _, m := range r.Members() {
		wg.Go(func() {
			if ownsShard(ctx, r, m.ID, ask) && first.CompareAndSwap(0, uint64(m.ID)) {
				cancel()
			}
		})
	}
	wg.Wait()

	w.last = ring.NodeID(first.Load())
	return w.last != 0
}

// ownsShard asks a member whether it owns a shard.
func ownsShard(ctx context.Context, r *ring.Ring, id ring.NodeID, ask askFunc) bool {
	var shards []ring.ShardID
	for s := range ring.ShardID(r.Shards()) {
		if _, there := r.Shard(s).On(id); there {
			shards = append(shards, s)
		}
	}
	body, err := msgpack.Marshal(shards)
	if err != nil || len(shards) == 0 {
		return false
	}

	ctx, cancel := context.WithTimeout(ctx, transport.MinAttemptTimeout)
	defer cancel()
	var owners []transport.Owner
	b, err := ask(ctx, id, transport.RequestOwners, body)
	if err != nil || transport.DecodeBody(b, &owners) != nil {
		return false
	}
	return slices.ContainsFunc(owners,
		func(o transport.Owner) bool { return o.Node == uint64(id) && o.Token != 0 })
}

// watchOwners feeds /readyz?serving until ctx ends. A node that owns a shard asks nobody.
func (a *Admin) watchOwners(ctx context.Context) {
	ask := func(ctx context.Context, id ring.NodeID, name string, body []byte) ([]byte, error) {
		if id == a.cfg.Node {
			return nil, errors.New("this node owns no shard")
		}
		return a.cfg.Peers().AskOften(ctx, id, name, body)
	}
	a.owners.run(ctx, func() bool {
		r := a.cfg.Ring()
		return !a.serving() || len(a.Owned()) > 0 || // until it serves, both probes fail anyway
			a.owners.askLast(ctx, r, ask) || a.owners.askAll(ctx, r, ask)
	})
}

// watchOwners feeds /readyz?serving until ctx ends.
func (g *Gateway) watchOwners(ctx context.Context) {
	ask := func(ctx context.Context, id ring.NodeID, name string, body []byte) ([]byte, error) {
		return g.Client().Request(ctx, id.String(), name, body)
	}
	var r *ring.Ring
	g.owners.run(ctx, func() bool {
		// Without a client, both probes fail anyway.
		if g.Client() == nil || g.owners.askLast(ctx, r, ask) {
			return true
		}
		if b, err := g.Client().Request(ctx, "", "ring", nil); err == nil {
			if newest, err := ring.Decode(b); err == nil {
				r = newest
			}
		}
		return r != nil && g.owners.askAll(ctx, r, ask)
	})
}
