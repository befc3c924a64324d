package admin

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica"
)

// lagTime is how long a snapshot may take before doctor reports its receiver.
const lagTime = 10 * time.Second

// laggardLister is implemented by Groups that send snapshots.
type laggardLister interface {
	Laggards(context.Context) ([]replica.Laggard, error)
}

var _ laggardLister = (*replica.Driver)(nil)

// listLaggards returns the replicas that this node's groups lack for their fault tolerance. The
// learners of a join or a rebalancing are none: their groups have all their voters.
func (a *Admin) listLaggards(ctx context.Context) (out []ops.Laggard) {
	lister, ok := a.cfg.Groups().(laggardLister)
	r := a.cfg.Ring()
	if !ok || r == nil {
		return nil
	}
	all, _ := lister.Laggards(ctx) // other checks report a driver that is stuck
	for _, l := range all {
		placed, _ := r.Group(l.Group)
		rep, here := placed.On(l.Node)
		if here && l.For >= lagTime && rep.Role == ring.Voter {
			out = append(out, ops.Laggard{Group: l.Group.String(), Node: l.Node.String()})
		}
	}
	for _, g := range listShortGroups(r) {
		if h, _ := a.cfg.Groups().Hint(g); h.Self {
			out = append(out, ops.Laggard{Group: g.String()})
		}
	}
	return out
}

// listShortGroups returns the groups that have lost a voter, and have no new one yet. Only a few
// are filled at a time, so most have no learner either. A joining node is not missed.
func listShortGroups(r *ring.Ring) (short []ring.GroupID) {
	up := 0
	for _, m := range r.Members() {
		if m.State == ring.Up {
			up++
		}
	}
	for g := range ring.GroupID(r.Shards() + 1) {
		want := r.Replicas()
		if g == ring.SystemGroup {
			want = 3 // it grows to five only after the fifth node has joined
		}
		if placed, _ := r.Group(g); len(placed.Voters()) < min(want, up) {
			short = append(short, g)
		}
	}
	return short
}
