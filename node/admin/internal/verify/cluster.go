package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/node/control"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/store/audit"
	"github.com/ringfence/ringfence/store/shard"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
)

const (
	historyTries = 5                // retries if a group's histories end at different indices
	historyTime  = 10 * time.Second // timeout of one request

	// Followers learn of their last entries' commit with a heartbeat. An audit waits for them
	// during its first followerTime, which is two heartbeats of the slow timing. The limit is for
	// all groups together, or a node that is far behind would cost it once for each.
	followerTime  = time.Second
	followerPause = 25 * time.Millisecond
)

// Cluster compares the histories of all nodes of the cluster that server belongs to.
func Cluster(ctx context.Context, cl *client.Client, server string,
	progress ops.Progress) (*ops.Verification, error) {
	var r *ring.Ring
	status, err := ops.At(cl, server).Status(ctx)
	if err == nil {
		r, err = ops.At(cl, server).Ring(ctx)
	}
	if err != nil {
		// The caller may try several servers, and a node's own answer does not name it.
		_, refused := errors.AsType[*transport.Refused](err)
		if _, answered := transport.Answer(err); server != "" && (refused || answered) {
			err = fmt.Errorf("%s: %w", server, err)
		}
		return nil, err
	}
	v := &verifier{progress: progress, rings: map[string][]control.Adopted{}}
	v.Cluster = r.Cluster().String()
	w := &clusterAudit{cl: cl, r: r, v: v, addrs: map[ring.NodeID]string{},
		silent: map[ring.NodeID]error{}, waitUntil: time.Now().Add(followerTime)}
	for _, n := range status.Nodes {
		id, err := ring.ParseNodeID(n.ID)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", server, err)
		}
		w.addrs[id] = n.Addr
		v.Nodes = append(v.Nodes, ops.VerifiedNode{ID: n.ID, From: n.Addr})
	}
	for _, r := range status.Refused {
		v.wrong(r.From, r.By, r.Refused)
	}
	w.askRings(ctx)
	groups := r.Shards() + 1
	for from := 0; from < groups; from += historyGroups {
		v.step(from, groups, ring.GroupID(from).String())
		w.verify(ctx, ring.GroupID(from), min(historyGroups, groups-from))
		if err := ctx.Err(); err != nil {
			return nil, context.Cause(ctx)
		}
	}
	v.step(groups, groups, "done")
	for _, m := range r.Members() {
		if err := w.silent[m.ID]; err != nil {
			v.skip("node %v at %s: %v", m.ID, w.addrs[m.ID], err)
		}
	}
	return v.finish(), nil
}

// clusterAudit asks the nodes of a running cluster.
type clusterAudit struct {
	cl    *client.Client
	r     *ring.Ring
	addrs map[ring.NodeID]string
	v     *verifier

	waitUntil time.Time // see followerTime

	mu     sync.Mutex
	silent map[ring.NodeID]error // nodes that did not answer; they are not asked again
}

func (w *clusterAudit) ask(ctx context.Context, id ring.NodeID, name string,
	body []byte) ([]byte, error) {
	w.mu.Lock()
	err := w.silent[id]
	w.mu.Unlock()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, historyTime)
	defer cancel()
	b, err := w.cl.Request(ctx, w.addrs[id], name, body)
	if err != nil {
		w.mu.Lock()
		w.silent[id] = err
		w.mu.Unlock()
	}
	return b, err
}

// each asks all members at the same time.
func (w *clusterAudit) each(ask func(id ring.NodeID)) {
	var wg sync.WaitGroup
	for _, m := range w.r.Members() {
		wg.Go(func() { ask(m.ID) })
	}
	wg.Wait()
}

func (w *clusterAudit) askRings(ctx context.Context) {
	w.each(func(id ring.NodeID) {
		b, err := w.ask(ctx, id, control.RequestRings, nil)
		if err != nil {
			return
		}
		seen, err := control.DecodeRings(b)
		w.mu.Lock()
		defer w.mu.Unlock()
		if err != nil {
			w.silent[id] = fmt.Errorf("cannot read its rings: %w", err)
			return
		}
		w.v.rings[id.String()] = seen
	})
}

// verify checks count groups, beginning with from.
func (w *clusterAudit) verify(ctx context.Context, from ring.GroupID, count int) {
	got := w.histories(ctx, from, count)
	for i := range count {
		g := from + ring.GroupID(i)
		as, _ := w.r.Group(g)
		w.v.add(w.compare(ctx, g, got[g]), len(as.Replicas), ops.VerifiedGroup{})
	}
}

// compare audits the histories of a group. Its replicas advance while they are read. So they are
// read again, a few times, until their histories end at the same index. After that, compare waits
// only for followers that lack entries of the first reading.
func (w *clusterAudit) compare(ctx context.Context, g ring.GroupID,
	first []shard.ReplicaHistory) audit.Result {
	a := audit.Histories(g, first)
	if len(first) < 2 {
		return a
	}

	goal := a.Last
	for try := 0; a.Equal < a.Last && len(a.Violations) == 0 && ctx.Err() == nil; try++ {
		if try >= historyTries && (a.Equal >= goal || !w.pause(ctx)) {
			break
		}

		again := w.histories(ctx, g, 1)[g]
		if len(again) < len(first) {
			break
		}
		if b := audit.Histories(g, again); b.Equal > a.Equal || len(b.Violations) > 0 {
			a = b
		}
	}
	return a
}

// pause gives followers a moment. It returns false if they have had their time.
func (w *clusterAudit) pause(ctx context.Context) bool {
	return time.Now().Before(w.waitUntil) && sleep.For(ctx, followerPause) == nil
}

// histories asks all nodes for the histories of groups. Only replicas that the ring names count.
func (w *clusterAudit) histories(ctx context.Context, from ring.GroupID,
	count int) map[ring.GroupID][]shard.ReplicaHistory {
	body, err := msgpack.Marshal(historyRequest{From: uint32(from), Count: uint32(count)})
	if err != nil {
		panic(err) // encoding two numbers cannot fail
	}
	out := make(map[ring.GroupID][]shard.ReplicaHistory)
	w.each(func(id ring.NodeID) {
		if !w.holds(id, from, count) {
			return
		}
		b, err := w.ask(ctx, id, RequestHistory, body)
		if err != nil {
			return
		}
		got, err := decodeHistories(b)
		w.mu.Lock()
		defer w.mu.Unlock()
		if err != nil {
			w.silent[id] = err
			return
		}
		for g, h := range got {
			a, _ := w.r.Group(g)
			if rep, here := a.On(id); here && rep.ID == h.Replica && h.Node == id {
				out[g] = append(out[g], h)
			}
		}
	})
	for _, all := range out {
		slices.SortFunc(all,
			func(a, b shard.ReplicaHistory) int { return cmp.Compare(a.Replica, b.Replica) })
	}
	return out
}

func (w *clusterAudit) holds(id ring.NodeID, from ring.GroupID, count int) bool {
	for i := range count {
		if a, _ := w.r.Group(from + ring.GroupID(i)); a.Replicas != nil {
			if _, here := a.On(id); here {
				return true
			}
		}
	}
	return false
}
