package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
)

// A member is unreachable if it reports to the sequencer, but does not answer. It looks dead to
// doctor and alive to the sequencer, so no advice for a dead member helps: a restart changes
// nothing, the cluster does not replace it, and remove refuses. Only the sequencer's node has both
// facts, so it judges, and tells the others in its status.

const (
	// unreachableTime exceeds control.AliveTime, for which a dead member still seems to report.
	unreachableTime = 5 * time.Second
	// pingLife is how long the sequencer's node trusts a ping, unless a link to that member fails.
	pingLife = time.Minute
)

const adviceOnAddress = "open that address in the firewall, or restart the node with the right " +
	"--advertise-listen"

// watchMembers keeps the list of unreachable members until ctx ends. Besides the sequencer's node,
// only one that is not ready yet has the list, because it may be waiting for such a member.
func (a *Admin) watchMembers(ctx context.Context) {
	var failing map[ring.NodeID]time.Time
	for sleep.For(ctx, watchPause) == nil {
		var ids []ring.NodeID
		failing = a.pingReporters(ctx, failing)
		for id, since := range failing {
			if time.Since(since) >= unreachableTime {
				ids = append(ids, id)
			}
		}
		if failing == nil && a.startWait() != "" && time.Since(a.began) >= unreachableTime {
			ids = a.askSequencer(ctx)
		}

		slices.Sort(ids)
		if slices.Contains(ids, a.cfg.Node) && !slices.Contains(a.listUnreachable(), a.cfg.Node) {
			a.log.Error("other nodes cannot reach this node", "addr", a.cfg.Addr,
				"advice", adviceOnAddress)
		}
		a.unreachable.Store(&ids)
	}
}

// pingReporters returns since when each member that reports has answered no ping, given the last
// result. It returns nil unless this node runs the sequencer.
func (a *Admin) pingReporters(ctx context.Context,
	last map[ring.NodeID]time.Time) map[ring.NodeID]time.Time {
	if system, _ := a.cfg.Groups().Hint(ring.SystemGroup); !system.Self || a.cfg.Reporting == nil {
		return nil
	}

	failing := map[ring.NodeID]time.Time{}
	silent := a.unreached(ctx, pingLife)
	if len(silent) == 0 {
		return failing
	}
	for _, id := range a.cfg.Reporting() {
		if slices.Contains(silent, id.String()) {
			failing[id] = cmp.Or(last[id], time.Now())
		}
	}
	return failing
}

// NoteBrokenLink ends the trust in a member's last ping.
func (a *Admin) NoteBrokenLink(to ring.NodeID) { a.reached.Delete(to) }

// askSequencer returns the unreachable members, or none if the sequencer's node does not answer.
func (a *Admin) askSequencer(ctx context.Context) []ring.NodeID {
	r := a.cfg.Ring()
	if r == nil {
		return nil
	}
	system, _ := r.Group(ring.SystemGroup)
	for _, voter := range system.Voters() {
		if voter.Node == a.cfg.Node {
			continue
		}
		if s := a.askSelf(ctx, voter.Node, false); s.Groups != nil && s.Groups.System {
			return s.Unreachable
		}
	}
	return nil
}

func (a *Admin) listUnreachable() []ring.NodeID {
	if ids := a.unreachable.Load(); ids != nil {
		return *ids
	}
	return nil
}

// findUnreachable describes an unreachable member as what this node waits for, or returns nil.
func (a *Admin) findUnreachable() error {
	for _, id := range a.listUnreachable() {
		if m, ok := a.cfg.Ring().Member(id); ok {
			return fmt.Errorf("node %s, which runs, but does not answer at %s; %s", id, m.Addr,
				adviceOnAddress)
		}
	}
	return nil
}
