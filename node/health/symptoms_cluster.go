package health

import (
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
)

const (
	// outageTime exceeds a failover that needs three elections with --timing slow.
	outageTime = 20 * time.Second
	// startTime is how long a member may take to become ready.
	startTime = time.Minute
	// changeTime is how long a change of members may make no progress. It exceeds the planner's
	// wait for a node that has returned, and the minute after which a snapshot is tried again.
	changeTime = 2 * time.Minute
)

// adviceOnDivergence never gives up the node's directory: after a start from copies of different
// ages, the node that does not follow has the only copy of the newest writes.
const adviceOnDivergence = "run verify: replicas differ if nodes were started from copied " +
	"directories or disk images, and this node may then have the only copy of newer writes; " +
	"if all other nodes are ready, stop it, and keep its directory, from which restore " +
	"--survivors --hold --allow-missing makes a separate cluster for export; then start it with " +
	"a new, empty --data and --join, and remove its old ID; if others stay unready or get this " +
	"advice too, that would cost shards their majority, so keep all directories, " + restoreSteps

// nodeFaults are the causes that keep a node from doing its part.
var nodeFaults = []string{"other-cluster", "damaged", "no-majority", "node-down", "disk",
	"slow-network", "slow-disk", "halted", "lagging", "impossible-messages", "one-way"}

// clusterSymptoms are those of shards and members.
var clusterSymptoms = []symptom{
	{check: check{cause: "no-commit", find: stoppedGroups,
		meaning: "a shard or the system shard does not commit, or refuses writes",
		advice: "start any node that is down, and check the disks and the network of the others; " +
			"if their logs name no cause, restart them one at a time, with their data"},
		explains: byFaultOr(), checked: checkedCommits},
	{check: check{cause: "low-tolerance", find: lowTolerance,
		meaning: "a voting replica is missing, keeps dropping out, or does not follow its leader"},
		explains: byFaultOfSameNode, checked: checkedTolerance},
	{check: check{cause: "not-ready", find: unreadyMembers,
		meaning: "a member has not become ready since starting, or none of its replicas is " +
			"running",
		advice: "stop no other node; see its /readyz and its log, and restart it with its data " +
			"unless it is catching up"},
		explains: explainsUnreadyMember, checked: checkedMembers},
	{check: check{cause: "stuck-change", find: stuckChange,
		meaning: "a join, leave or replacement is making no progress",
		advice: "check the logs, disks and links of the nodes that status shows as moving, and " +
			"restart them one at a time, with their data; stop and remove a new node that cannot " +
			"be repaired"},
		explains: byFaultOr("no-commit", "low-tolerance", "stalled-move"), checked: checkedChange},
}

func byFaultOr(others ...string) func(cause, symptom ops.Finding) bool {
	return func(cause, _ ops.Finding) bool {
		return slices.Contains(nodeFaults, cause.Cause) || slices.Contains(others, cause.Cause)
	}
}

// explainsUnreadyMember also counts a Worker that does not load there: the member waits for it.
func explainsUnreadyMember(cause, symptom ops.Finding) bool {
	if slices.Contains([]string{"workers-broken", "workers-nodejs", "workers-secrets"}, cause.Cause) {
		isElsewhere := func(id string) bool { return !slices.Contains(cause.Nodes, id) }
		return !slices.ContainsFunc(symptom.Nodes, isElsewhere)
	}
	return byFaultOr("no-commit", "low-tolerance")(cause, symptom)
}

// byFaultOfSameNode keeps a node that is down from hiding another one that is stuck.
func byFaultOfSameNode(cause, symptom ops.Finding) bool {
	if len(symptom.Nodes) == 0 {
		return slices.Contains(nodeFaults, cause.Cause)
	}
	return slices.Contains(nodeFaults, cause.Cause) && slices.Contains(cause.Nodes, symptom.Nodes[0])
}

// observers yields the checkups that have Replication.
func (f *Facts) observers() iter.Seq2[*Checkup, *ops.Replication] {
	return func(yield func(*Checkup, *ops.Replication) bool) {
		for i := range f.Checkups {
			if c := &f.Checkups[i]; c.Replication != nil && !yield(c, c.Replication) {
				return
			}
		}
	}
}

func (f *Facts) anyObserves(what func(*ops.Replication) bool) bool {
	return slices.ContainsFunc(f.Checkups,
		func(c Checkup) bool { return c.Replication != nil && what(c.Replication) })
}

// unobserved returns the members that answer, but do not tell about their replicas.
func (f *Facts) unobserved() (ids []string) {
	for _, n := range f.Status.Nodes {
		tells := func(c Checkup) bool {
			return c.Node == n.ID && c.Replication != nil && c.Replication.Stuck == 0
		}
		if !silent(n) && !slices.ContainsFunc(f.Checkups, tells) {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

func (f *Facts) isUnowned(group string) bool {
	if group == ring.SystemGroup.String() {
		return f.Status.Tolerates == 0 &&
			!f.anyObserves(func(r *ops.Replication) bool { return r.LeadsSystem })
	}
	return slices.ContainsFunc(f.Status.UnownedShards,
		func(s int) bool { return ring.ShardID(s).Group().String() == group })
}

func (f *Facts) isChanging() bool {
	return f.anyObserves(func(r *ops.Replication) bool { return r.Change != "" })
}

// isStarting reports whether a node has only just started, so that its leaders may not know yet.
func (f *Facts) isStarting(id string) bool {
	return slices.ContainsFunc(f.Checkups,
		func(c Checkup) bool { return c.Node == id && c.Uptime > 0 && c.Uptime < outageTime })
}

func stoppedGroups(f *Facts) []ops.Finding {
	var names, ids []string
	if !f.lacksOnlyLateNodes() { // no failover helps without a majority, so there is no wait
		names = slices.Clone(f.Status.WithoutMajority)
	}
	for c, r := range f.observers() {
		for _, o := range r.Outages {
			// A follower that knows no leader may only be cut off.
			if o.Voter == "" && o.For >= outageTime && (o.Leads || f.isUnowned(o.Group)) {
				names = with(names, o.Group)
				ids = with(ids, c.Node)
			}
		}
	}
	if len(names) == 0 {
		return nil
	}

	text := "writes to " + list(names) + " keep waiting or being refused"
	if len(ids) > 0 {
		text += " on " + nodes(ids)
	}
	return []ops.Finding{{Problem: text, Nodes: ids}}
}

func unreadyMembers(f *Facts) []ops.Finding {
	var g groups
	isChanging := f.isChanging() // a member may wait for a change, which stuckChange judges
	for c, r := range f.observers() {
		switch {
		case r.Stuck >= outageTime:
			g.add("not ready: its replicas do not run, because its disk or CPU is stuck", c.Node)
		case r.Unready != "" && r.RingAge >= startTime && !isChanging:
			g.add("not ready: "+r.Unready, c.Node)
		}
	}
	return g.byNodes()
}

// stuckChange goes by the node that has known the ring longest, so a restart resets nothing.
func stuckChange(f *Facts) []ops.Finding {
	fills := func(r *ops.Replication) bool { return r.SinceFill > 0 && r.SinceFill < changeTime }
	if f.anyObserves(fills) || len(f.unobserved()) > 0 {
		return nil
	}

	for _, r := range f.observers() {
		if r.Change == "" || r.RingAge < changeTime {
			continue
		}
		x := ops.Finding{Problem: "a change of the cluster makes no progress: it waits for " + r.Change}
		for _, m := range f.Status.Moves {
			x.Nodes = with(x.Nodes, m.Node)
		}
		return []ops.Finding{x}
	}
	return nil
}

func checkedCommits(f *Facts) string {
	switch {
	case f.Status.Unowned > 0:
		return ""
	case len(f.unobserved()) > 0:
		return "each shard has an owner"
	}
	return "each shard has an owner, and no shard's writes are stuck or refused"
}

func checkedMembers(f *Facts) string {
	all := len(f.Status.Nodes)
	if ids := f.unobserved(); len(ids) > 0 {
		return fmt.Sprintf("members that answer: %d of %d; commits and readiness are unknown for %s",
			all-len(f.Silent()), all, nodes(ids))
	}

	ready := 0
	for _, r := range f.observers() {
		if r.Unready == "" {
			ready++
		}
	}
	return fmt.Sprintf("members that are ready: %d of %d", ready, all)
}

func checkedChange(f *Facts) string {
	if !f.isChanging() {
		return ""
	}
	return "a change of members or replicas is in progress"
}
