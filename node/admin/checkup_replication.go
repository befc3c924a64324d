package admin

import (
	"context"
	"slices"
	"time"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica"
)

// observer is implemented by Groups that time their failures.
type observer interface {
	Observations(context.Context) (replica.Observations, error)
	Unobserved() time.Duration
}

var _ observer = (*replica.Driver)(nil)

// layout is the newest ring, and since when its members and replicas have been as they are.
type layout struct {
	ring  *ring.Ring
	since time.Time
}

// FollowRing takes note of a newer ring. Calls must not overlap.
func (a *Admin) FollowRing(_, r *ring.Ring) {
	next := &layout{ring: r, since: time.Now()}
	if last := a.layout.Load(); last != nil && isSameLayout(last.ring, r) {
		next.since = last.since
	}
	a.layout.Store(next)
}

// isSameLayout ignores boots, addresses and preferred owners. Each restart changes them, so a node
// that keeps restarting would pass for progress.
func isSameLayout(a, b *ring.Ring) bool {
	for g := range ring.GroupID(a.Shards() + 1) {
		was, _ := a.Group(g)
		is, _ := b.Group(g)
		isNew := func(r ring.Replica) bool { return !slices.Contains(was.Replicas, r) }
		if len(is.Replicas) != len(was.Replicas) || slices.ContainsFunc(is.Replicas, isNew) {
			return false
		}
	}
	return slices.EqualFunc(a.Members(), b.Members(),
		func(x, y ring.Member) bool { return x.ID == y.ID && x.State == y.State })
}

// checkReplicas adds what only the driver knows. A driver that is stuck costs one timeout.
func (a *Admin) checkReplicas(ctx context.Context, out *ops.Checkup) {
	ctx, cancel := context.WithTimeout(ctx, reachTime)
	defer cancel()
	out.Replication = a.replication(ctx)
	out.Laggards = a.listLaggards(ctx)
}

func (a *Admin) replication(ctx context.Context) *ops.Replication {
	current := a.layout.Load()
	groups := a.cfg.Groups()
	driver, ok := groups.(observer)
	if !ok || current == nil {
		return nil
	}
	seen, err := driver.Observations(ctx)
	if err != nil {
		return &ops.Replication{Stuck: max(driver.Unobserved(), 1)}
	}

	system, _ := groups.Hint(ring.SystemGroup)
	out := &ops.Replication{LeadsSystem: system.Self && system.Open, SinceFill: seen.SinceFill,
		Unready: a.startWait(), RingAge: time.Since(current.since)}
	if what := pendingChange(current.ring, a.cfg.View()); what != nil {
		out.Change = what.Error()
	}

	for _, o := range seen.Outages {
		x := ops.Outage{Group: o.Group.String(), Silent: o.Silent, Behind: o.Behind,
			Leads: o.Leads, For: o.For}
		if o.Voter != 0 {
			x.Voter = o.Voter.String()
		}
		out.Outages = append(out.Outages, x)
	}
	return out
}

// startWait says why /readyz has not succeeded since the start, or returns "". It does not wait.
func (a *Admin) startWait() string {
	select {
	case <-a.Ready():
	default:
		if !a.serving() {
			return "it waits for the owners of its shards"
		}
		return "its replicas are behind their leaders"
	}

	if err := a.rolloutWait(); err != nil {
		return err.Error()
	}
	return ""
}
