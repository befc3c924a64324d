package admin

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/node/admin/internal/request"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport"
)

// A node is first ready when its replicas have what their leaders had applied. If it were ready
// earlier, a rolling update would stop the next node, and writes would wait for this one.
//
// A follower cannot tell by itself: while its snapshot waits in the leader's queue, it gets the
// same heartbeats as one that lacks nothing. So it asks. It needs only the leaders, which it needs
// for serving anyway, so a cluster forms and recovers as it would without this rule.

const (
	requestApplied = "applied"
	catchUpPoll    = 100 * time.Millisecond
	// catchUpPasses: the second pass covers the entries added during the first. More would keep a
	// node that is slower than its leaders from ever being ready.
	catchUpPasses = 2
)

// indices has a log index for each group.
type indices = map[ring.GroupID]uint64

// catchUp is the progress of a node toward its first readiness.
type catchUp struct {
	behind atomic.Int64 // replicas
	done   chan struct{}

	unloaded atomic.Pointer[error] // the Worker that the node waits for; nil: none
	awaited  atomic.Pointer[error] // what a new member waits for; nil: nothing
}

// Ready is closed once the node serves and its replicas have caught up.
func (a *Admin) Ready() <-chan struct{} { return a.catchUp.done }

// CatchUp closes Ready when it is time, unless ctx ends before. It then waits until plain /readyz
// may succeed too.
func (a *Admin) CatchUp(ctx context.Context) {
	select {
	case <-a.cfg.Serving:
	case <-ctx.Done():
		return
	}
	if a.awaitRebuild(ctx) != nil {
		return
	}
	for range catchUpPasses {
		for want := (indices{}); ; {
			n, err := a.behind(ctx, want)
			if err == nil && n == 0 {
				break
			}
			a.catchUp.behind.Store(int64(n))
			if sleep.For(ctx, catchUpPoll) != nil {
				return
			}
		}
	}

	// The waits are set before Ready closes, or a probe could succeed in between.
	isNew := a.cfg.IsNew != nil && a.cfg.IsNew()
	lacksWorkers := a.lacksWorkers(isNew)
	if lacksWorkers {
		a.catchUp.unloaded.Store(&errLoading)
	}
	if isNew {
		a.catchUp.awaited.Store(&errNotAsked)
	}
	close(a.catchUp.done)

	if lacksWorkers && a.awaitWorkers(ctx, isNew) != nil {
		return
	}
	if isNew {
		a.awaitRedundancy(ctx)
	}
}

// awaitRebuild waits until the replicas that this node has lost are replaced. Until then they are
// no voters, so behind would not miss them.
func (a *Admin) awaitRebuild(ctx context.Context) error {
	for lost := a.cfg.IsRebuilt; ; {
		r := a.cfg.Ring()
		me, _ := r.Member(a.cfg.Node)
		missing := listShortGroups(r)
		for g := range ring.GroupID(r.Shards() + 1) {
			placed, _ := r.Group(g)
			rep, here := placed.On(me.ID)
			h, runs := a.cfg.Groups().Hint(g)
			if slices.Contains(missing, g) {
				lost = lost || h.Regressed != 0 || here && rep.Role != ring.Voter && me.State == ring.Up
			} else if here && (h.Regressed == rep.ID || a.cfg.IsRebuilt && !runs) {
				lost, missing = true, append(missing, g)
			}
		}
		if !lost || len(missing) == 0 {
			return nil
		}
		a.catchUp.behind.Store(int64(len(missing)))
		if err := sleep.For(ctx, catchUpPoll); err != nil {
			return err
		}
	}
}

// behind counts the voters on this node that have not reached their index in want. It asks the
// leaders for the indices that are missing there.
func (a *Admin) behind(ctx context.Context, want indices) (n int, err error) {
	r, groups := a.cfg.Ring(), a.cfg.Groups()
	var follows []ring.GroupID
	ask := map[ring.NodeID][]ring.GroupID{}
	for g := range ring.GroupID(r.Shards() + 1) {
		placed, _ := r.Group(g)
		rep, here := placed.On(a.cfg.Node)
		h, _ := groups.Hint(g)
		// Calls need no system shard, and a halted replica would never arrive.
		if !here || rep.Role != ring.Voter || h.Self || h.Halted != "" ||
			g == ring.SystemGroup && h.Node == 0 {
			continue
		}
		follows = append(follows, g)
		if _, known := want[g]; !known && h.Node != 0 {
			ask[h.Node] = append(ask[h.Node], g)
		}
	}
	for leader, led := range ask {
		a.askApplied(ctx, leader, led, want)
	}
	have, err := a.cfg.Applied(ctx)
	for _, g := range follows {
		if index, known := want[g]; !known || have[g] < index {
			n++
		}
	}
	return n, err
}

// askApplied adds to want how far a node has applied some groups. After a failure they stay
// missing, and the next poll asks again.
func (a *Admin) askApplied(ctx context.Context, id ring.NodeID, groups []ring.GroupID,
	want indices) {
	var all indices
	b, err := a.cfg.Peers().Ask(ctx, id, requestApplied, nil)
	if err != nil || transport.DecodeBody(b, &all) != nil {
		return
	}
	for _, g := range groups {
		if index, ok := all[g]; ok {
			want[g] = index
		}
	}
}

func (a *Admin) answerApplied(ctx context.Context, _ []byte) ([]byte, error) {
	if a.cfg.Groups() == nil {
		return nil, request.ErrForming
	}
	all, err := a.cfg.Applied(ctx)
	if err != nil {
		return nil, err
	}
	return msgpack.Marshal(all)
}
