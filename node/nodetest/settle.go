package nodetest

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring"
)

const (
	settleTime  = 10 * time.Minute // moves are delayed, by minutes if there were many
	settlePause = 20 * time.Millisecond
)

// waitFor waits until good returns "". Otherwise good returns what is missing.
func (c *Cluster) waitFor(limit time.Duration, what string, good func() (why string)) {
	c.t.Helper()
	deadline := time.Now().Add(limit)
	for {
		for _, m := range c.reachable() {
			c.restartIfReplaced(m)
		}
		why := good()
		if why == "" {
			return
		}
		if time.Now().After(deadline) {
			c.t.Fatalf("nodetest: %s after %v: %s", what, limit, why)
		}
		time.Sleep(settlePause)
	}
}

// reachable returns the nodes that run and are connected.
func (c *Cluster) reachable() (out []*member) {
	for _, m := range c.members {
		if m.n != nil && !m.killed.Load() && !m.cut {
			out = append(out, m)
		}
	}
	return out
}

// ring returns the newest ring of the reachable nodes, or nil.
func (c *Cluster) ring() (newest *ring.Ring) {
	for _, m := range c.reachable() {
		if r := wiring.Of(m.n).Ring(); r != nil && (newest == nil || r.Epoch() > newest.Epoch()) {
			newest = r
		}
	}
	return newest
}

// shard returns the shard of an object.
func (c *Cluster) shard(class, key string) (s ring.ShardID) {
	c.t.Helper()
	c.waitFor(serveTime, "there is no ring", func() string {
		r := c.ring()
		if r == nil {
			return "no reachable node has one"
		}
		s = r.ShardOf(class, key)
		return ""
	})
	return s
}

// Owner returns the number of the node that owns an object now. It waits until the owner is running
// and connected.
func (c *Cluster) Owner(class, key string) (owner int) {
	c.t.Helper()
	s := c.shard(class, key)
	c.waitFor(serveTime, fmt.Sprintf("%s/%s has no owner", class, key), func() string {
		for i, m := range c.members {
			if slices.Contains(c.reachable(), m) && slices.Contains(wiring.Of(m.n).Owned(), s) {
				owner = i
				return ""
			}
		}
		return fmt.Sprintf("no reachable node serves shard %d", s)
	})
	return owner
}

// Move hands an object's shard to another node, as a planned move does, and returns that node's
// number. The ring gives the shard back within seconds.
func (c *Cluster) Move(class, key string) int {
	c.t.Helper()
	s := c.shard(class, key)
	var to ring.NodeID
	c.waitFor(serveTime, fmt.Sprintf("%s/%s cannot be moved", class, key), func() string {
		owner := c.Owner(class, key)
		ctx, cancel := context.WithTimeout(context.Background(), serveTime)
		defer cancel()
		var err error
		if to, err = wiring.Of(c.members[owner].n).Move(ctx, s, 0); err != nil {
			return err.Error()
		}
		return ""
	})
	for i, m := range c.members {
		if m.n != nil && m.n.ID() == to {
			return i
		}
	}
	c.t.Fatalf("nodetest: shard %d went to node %s, which this cluster has not started", s, to)
	return 0
}

// Settle waits until all changes are finished. Then all reachable nodes have the same ring, and
// every shard has its planned replicas and is served by its preferred owner, or by another node if
// that one is away. This takes seconds after Add, and half a minute or more after moves back and
// forth. While a member is away, an added node gets its replicas, but may not get their votes.
func (c *Cluster) Settle() {
	c.t.Helper()
	c.waitFor(settleTime, "the cluster has not settled", c.unsettled)
}

// unsettled returns the first unfinished change, or "".
func (c *Cluster) unsettled() string {
	r := c.ring()
	if r == nil {
		return "there is no ring"
	}
	owners := make(map[ring.ShardID]ring.NodeID)
	away := make(map[ring.NodeID]bool)
	var stay, joining []ring.NodeID
	for _, m := range r.Members() {
		if m.State == ring.Joining {
			joining = append(joining, m.ID)
		} else if m.State != ring.Up {
			return fmt.Sprintf("node %s is %s", m.ID, m.State)
		}
		stay = append(stay, m.ID)
		away[m.ID] = true
	}
	for _, m := range c.reachable() {
		if mine := wiring.Of(m.n).Ring(); mine == nil || mine.Epoch() != r.Epoch() {
			return fmt.Sprintf("node %s does not know ring %d", m.n.ID(), r.Epoch())
		}
		if !away[m.n.ID()] {
			return fmt.Sprintf("node %s is not in ring %d", m.n.ID(), r.Epoch())
		}
		delete(away, m.n.ID())
		for _, s := range wiring.Of(m.n).Owned() {
			owners[s] = m.n.ID()
		}
	}
	for _, id := range joining {
		if len(away) == 0 || away[id] {
			return fmt.Sprintf("node %s is joining", id)
		}
	}
	if c.placedFor != r { // Placing the replicas is slow, so remember the result.
		placed, err := ring.PlaceInZones(r, stay, c.zoneOf)
		if err != nil {
			return err.Error()
		}
		c.placedFor, c.placed = r, placed
	}
	for i, want := range c.placed {
		if s := ring.ShardID(i); owners[s] != 0 && awaitsMember(r.Shard(s), want, joining, away) {
			continue
		}
		if why := unsettledShard(r, ring.ShardID(i), want, owners, away); why != "" {
			return why
		}
	}
	return ""
}

// awaitsMember reports whether a shard has all the planned replicas that it can get, and its votes
// cannot move until a member is back: too many would be on nodes that are joining or away.
func awaitsMember(a ring.Assignment, want, joining []ring.NodeID, away map[ring.NodeID]bool) bool {
	established := 0
	for _, id := range want {
		if _, there := a.On(id); !there && !away[id] {
			return false
		}
		if !away[id] && !slices.Contains(joining, id) {
			established++
		}
	}
	return len(joining) > 0 && established <= len(want)/2
}

func unsettledShard(
	r *ring.Ring, s ring.ShardID, want []ring.NodeID, owners map[ring.ShardID]ring.NodeID,
	away map[ring.NodeID]bool,
) string {
	var have []ring.NodeID
	for _, rep := range r.Shard(s).Replicas {
		if rep.Role != ring.Voter {
			return fmt.Sprintf("a replica of shard %d on node %s is still moving", s, rep.Node)
		}
		have = append(have, rep.Node)
	}
	preferred := r.Owner(s)
	switch {
	case len(have) != len(want) || !containsAll(have, want):
		return fmt.Sprintf("shard %d has replicas on %v, want %v", s, have, want)
	case len(away) == 0 && preferred != want[0]:
		return fmt.Sprintf("shard %d belongs to node %s, want %s", s, preferred, want[0])
	case owners[s] == 0:
		return fmt.Sprintf("shard %d has no owner", s)
	case !away[preferred] && owners[s] != preferred:
		return fmt.Sprintf("shard %d is served by node %s, and belongs to %s", s, owners[s],
			preferred)
	}
	return ""
}

func containsAll(have, want []ring.NodeID) bool {
	return !slices.ContainsFunc(want, func(n ring.NodeID) bool { return !slices.Contains(have, n) })
}
