package admin

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/node/internal/handover/build"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store"
)

// groupsLed summarizes the groups that a node leads.
type groupsLed struct {
	Shards []ring.ShardID `msgpack:"shards"` // that it serves
	System bool           `msgpack:"system"` // it leads the system shard, too
	// Spare is how many more voters may fail in the weakest of these groups.
	Spare int `msgpack:"spare"`
	// Voters has an element for each of these groups, if the node has a zone.
	Voters []liveVoters `msgpack:"voters,omitempty"`
}

// leads summarizes the groups that this node leads. If the driver does not answer, it reports the
// owned shards, and that no voter may fail: nothing is known of them.
func leads(ctx context.Context, r *ring.Ring, groups Groups, owned []ring.ShardID,
	zoned bool) *groupsLed {
	led, err := groups.Facts(ctx)
	if err != nil {
		return &groupsLed{Shards: owned}
	}
	l := &groupsLed{Spare: math.MaxInt32}
	for _, f := range led {
		if s, ok := f.Group.Shard(); ok {
			l.Shards = append(l.Shards, s)
		} else {
			l.System = true
		}
		l.Spare = min(l.Spare, f.Spare)
		if zoned {
			l.Voters = append(l.Voters, liveVotersOf(r, f))
		}
	}
	return l
}

// statusOf merges the members' responses, which must be in the order of r.Members.
func statusOf(r *ring.Ring, answers []selfStatus) *ops.Status {
	s := &ops.Status{
		Cluster:  r.Cluster().String(),
		Epoch:    uint64(r.Epoch()),
		Shards:   r.Shards(),
		Replicas: r.Replicas(),
		Moves:    movesOf(r),
		Backup:   backupOf(answers),
	}
	silent := make(map[ring.NodeID]bool)
	var led []*groupsLed
	var nodes []string
	var builds []*build.Build
	var unreachable []ring.NodeID
	for _, a := range answers {
		unreachable = append(unreachable, a.Unreachable...)
	}
	for i, a := range answers {
		a.Reports = isSilent(a.NodeStatus) && slices.Contains(unreachable, r.Members()[i].ID)
		s.Nodes = append(s.Nodes, a.NodeStatus)
		s.Quarantined = append(s.Quarantined, a.Quarantined...)
		s.Halted = append(s.Halted, a.Halted...)
		s.Refused = append(s.Refused, a.Refused...)
		s.Held = ops.MergeHolds(s.Held, a.Held)
		s.Rebalancing = cmp.Or(s.Rebalancing, a.Rebalancing)
		silent[r.Members()[i].ID] = isSilent(a.NodeStatus)
		led = append(led, a.Groups)
		nodes, builds = append(nodes, a.ID), append(builds, a.Classes)
	}
	s.Differences = build.Differences(nodes, builds)
	s.Tolerates = tolerates(r, silent)
	s.WithoutMajority = groupsWithoutMajority(r, silent)
	judge(s, led)
	s.ToleratesZones = toleratesZones(r, answers, s.Tolerates)
	return s
}

// isSilent reports whether a node did not answer.
func isSilent(s ops.NodeStatus) bool { return s.State == "dead" || s.State == "suspect" }

// movesOf lists the replicas that a ring is adding or removing.
func movesOf(r *ring.Ring) []ops.Move {
	out := []ops.Move{}
	for g := range ring.GroupID(r.Shards() + 1) {
		a, _ := r.Group(g)
		for _, rep := range a.Replicas {
			m := ops.Move{Group: g.String(), Node: rep.Node.String()}
			switch rep.Role {
			case ring.Learner:
				m.Step = "filling"
			case ring.Outgoing:
				m.Step = "leaving"
			default:
				continue
			}
			out = append(out, m)
		}
	}
	return out
}

// tolerates returns how many more nodes may fail, whichever they are, while every group keeps a
// majority of the voters that the ring wants.
func tolerates(r *ring.Ring, silent map[ring.NodeID]bool) int {
	system, _ := r.Group(ring.SystemGroup)
	least := spareVoters(system, silent)
	for i := range r.Shards() {
		least = min(least, spareVoters(r.Shard(ring.ShardID(i)), silent))
	}
	return max(least, 0)
}

// spareVoters returns by how many the voters that answer exceed a majority.
func spareVoters(a ring.Assignment, silent map[ring.NodeID]bool) int {
	here, voters := 0, a.Voters()
	for _, rep := range voters {
		if !silent[rep.Node] {
			here++
		}
	}
	return here - (len(voters)/2 + 1)
}

// groupsWithoutMajority returns the groups of whose voters no majority answers.
func groupsWithoutMajority(r *ring.Ring, silent map[ring.NodeID]bool) (names []string) {
	for g := range ring.GroupID(r.Shards() + 1) {
		if placed, _ := r.Group(g); spareVoters(placed, silent) < 0 {
			names = append(names, g.String())
		}
	}
	return names
}

// judge finds the shards without an owner, and corrects how many more nodes may fail: the ring says
// where voters should be, the leaders of the groups know which of them are alive.
// led has nil for a node that is silent, or has no ring yet.
func judge(s *ops.Status, led []*groupsLed) {
	owned := make([]bool, s.Shards)
	system := false
	for _, l := range led {
		if l == nil {
			continue
		}
		for _, id := range l.Shards {
			if int(id) < len(owned) {
				owned[id] = true
			}
		}
		system = system || l.System
		s.Tolerates = max(0, min(s.Tolerates, l.Spare))
	}

	for id, ok := range owned {
		if !ok {
			s.UnownedShards = append(s.UnownedShards, id)
		}
	}
	if s.Unowned = len(s.UnownedShards); s.Unowned > 0 || !system {
		s.Tolerates = 0
	}
}

// halted lists the replicas on a node that do not work any more.
func halted(id ring.NodeID, r *ring.Ring, groups Groups) (out []ops.HaltedReplica) {
	for g := range ring.GroupID(r.Shards() + 1) {
		if h, ok := groups.Hint(g); ok && h.Halted != "" {
			out = append(out,
				ops.HaltedReplica{Group: g.String(), Node: id.String(), Cause: h.Halted})
		}
	}
	return out
}

// shardCounts is what a node knows of its shards.
type shardCounts struct {
	owned    int // served by this node now
	replicas int // with a replica here
	known    int // of those, how many have an owner that this node knows
	halted   int // replicas that do not work any more
	groups   int // Raft groups that run here, the system shard's included
}

func countShards(id ring.NodeID, r *ring.Ring, groups Groups) (c shardCounts) {
	c.halted = len(halted(id, r, groups))
	if _, ok := groups.Hint(ring.SystemGroup); ok {
		c.groups++
	}
	for i := range r.Shards() {
		s := ring.ShardID(i)
		h, ok := groups.Hint(s.Group())
		if ok {
			c.groups++
		}
		if h.Self && h.Open {
			c.owned++
		}
		if _, here := r.Shard(s).On(id); here {
			c.replicas++
			if h.Node != 0 && h.Token != 0 && (!h.Self || h.Open) {
				c.known++
			}
		}
	}
	return c
}

// trouble says what is broken on a node that serves, "" if nothing is.
func (a *Admin) trouble() string {
	all := certificates(a.cfg.Certificates).trouble()
	if s := diskTrouble(a.cfg.Data.Disk()); s != "" {
		all = append(all, s)
	}
	if r, groups := a.cfg.Ring(), a.cfg.Groups(); r != nil && groups != nil {
		if h := halted(a.cfg.Node, r, groups); len(h) > 0 {
			names := make([]string, 0, len(h))
			for _, x := range h {
				names = append(names, x.Group)
			}
			all = append(all, fmt.Sprintf("%d replicas here have halted (%s)", len(h),
				strings.Join(names[:min(len(names), 5)], ", ")))
		}
		if c := countShards(a.cfg.Node, r, groups); c.known < c.replicas {
			all = append(all, fmt.Sprintf("this node knows no owner of %d of the %d shards that "+
				"have a replica here", c.replicas-c.known, c.replicas))
		}
	}
	if slices.ContainsFunc(a.refused(), func(m ops.RefusedMessages) bool { return m.Refused > 0 }) {
		all = append(all, "other members have sent invalid messages")
	}
	return strings.Join(all, "; ")
}

// stalledTime is how long one write to the disk may take before the node is not ready. No write
// becomes durable meanwhile.
const stalledTime = 5 * time.Second

// diskTrouble says what is wrong with the disk of the data directory, "" if nothing is.
func diskTrouble(d store.Disk) string {
	switch {
	case d.Stalled >= stalledTime:
		return fmt.Sprintf("the disk has not finished a write for %v",
			d.Stalled.Truncate(time.Second))
	case d.Short:
		return fmt.Sprintf("the disk is nearly full: %d MB of %d MB are free, too few for its "+
			"reserve of %d MB, so shards with a majority on such disks refuse new data",
			d.Free/1e6, d.Total/1e6, d.Reserve/1e6)
	case d.Refusing:
		return fmt.Sprintf("the disk has no room for a replica's snapshot: %d MB of %d MB are free",
			d.Free/1e6, d.Total/1e6)
	case d.Low() && d.Reserve > 0:
		return fmt.Sprintf("the disk is nearly full: %d MB of %d MB are free, "+
			"and new data may be refused below %d MB", d.Free/1e6, d.Total/1e6, d.Reserve/1e6)
	case d.Low():
		return fmt.Sprintf("the disk is nearly full: %d MB of %d MB are free, "+
			"and the node exits when none are left", d.Free/1e6, d.Total/1e6)
	}
	return ""
}
