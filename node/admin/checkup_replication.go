package admin

import (
	"context"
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

// checkReplicas adds what only the driver knows. A driver that is stuck costs one timeout.
func (a *Admin) checkReplicas(ctx context.Context, out *Checkup) {
	ctx, cancel := context.WithTimeout(ctx, reachTime)
	defer cancel()
	out.Replication = a.replication(ctx)
	out.Laggards = a.listLaggards(ctx)
}

func (a *Admin) replication(ctx context.Context) *ops.Replication {
	r, groups := a.cfg.Ring(), a.cfg.Groups()
	driver, ok := groups.(observer)
	if !ok || r == nil {
		return nil
	}
	seen, err := driver.Observations(ctx)
	if err != nil {
		return &ops.Replication{Stuck: max(driver.Unobserved(), 1)}
	}

	system, _ := groups.Hint(ring.SystemGroup)
	out := &ops.Replication{LeadsSystem: system.Self && system.Open, SinceFill: seen.SinceFill,
		Unready: a.startWait()}
	if seen.Epoch == r.Epoch() { // otherwise the ring is so new that the driver lacks it
		out.RingAge = seen.RingAge
	}
	if what := pendingChange(r, a.cfg.View()); what != nil {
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

	if err := a.newMemberWait(); err != nil {
		return err.Error()
	}
	return ""
}
