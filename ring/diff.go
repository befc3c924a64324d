package ring

import (
	"fmt"
	"strings"
)

// A Change describes one difference between two rings, for logs and tests.
type Change struct {
	Member  NodeID    // the member that changed, or the node affected by a group's change
	Group   GroupID   // set when a replica or an owner changed
	Replica ReplicaID // set when a replica changed, otherwise 0
	What    string    // human-readable description: "is new, joining"
}

func (c Change) String() string {
	switch {
	case c.Replica != 0:
		return fmt.Sprintf("%s: replica %d on %s %s", c.Group, c.Replica, c.Member, c.What)
	case strings.HasPrefix(c.What, "is preferred"):
		return fmt.Sprintf("%s: %s %s", c.Group, c.Member, c.What)
	}
	return fmt.Sprintf("member %s %s", c.Member, c.What)
}

// Diff returns the differences between two rings from the same cluster. Member changes come first,
// sorted by ID. Each group then lists its owner change, its removed replicas, and its other replica
// changes in b's order. Diff ignores the epochs and the order of the replicas after the preferred
// one.
func Diff(a, b *Ring) []Change {
	out := diffMembers(a, b)
	for g := range GroupID(max(len(a.shards), len(b.shards)) + 1) {
		x, _ := a.Group(g)
		y, _ := b.Group(g)
		out = append(out, diffGroup(g, x, y)...)
	}
	return out
}

// diffMembers walks the two sorted member lists in step.
func diffMembers(a, b *Ring) (out []Change) {
	did := func(id NodeID, format string, args ...any) {
		out = append(out, Change{Member: id, What: fmt.Sprintf(format, args...)})
	}
	x, y := a.members, b.members
	for len(x) > 0 || len(y) > 0 {
		switch {
		case len(y) == 0 || len(x) > 0 && x[0].ID < y[0].ID:
			did(x[0].ID, "is no longer a member")
			x = x[1:]
			continue
		case len(x) == 0 || y[0].ID < x[0].ID:
			did(y[0].ID, "is new, %s", y[0].State)
			y = y[1:]
			continue
		}
		if x[0].State != y[0].State {
			did(y[0].ID, "is %s, not %s", y[0].State, x[0].State)
		}
		if x[0].Addr != y[0].Addr || x[0].GossipAddr != y[0].GossipAddr {
			did(y[0].ID, "is at %s and %s, not %s and %s", y[0].Addr, y[0].GossipAddr, x[0].Addr,
				x[0].GossipAddr)
		}
		if x[0].Boot != y[0].Boot {
			did(y[0].ID, "has restarted")
		}
		x, y = x[1:], y[1:]
	}
	return out
}

func diffGroup(g GroupID, x, y Assignment) (out []Change) {
	if len(x.Replicas) > 0 && len(y.Replicas) > 0 && x.Replicas[0].Node != y.Replicas[0].Node {
		out = append(out, Change{
			Member: y.Replicas[0].Node,
			Group:  g,
			What:   fmt.Sprintf("is preferred, not %s", x.Replicas[0].Node),
		})
	}
	did := func(rep Replica, what string) {
		out = append(out, Change{Member: rep.Node, Group: g, Replica: rep.ID, What: what})
	}
	for _, rep := range x.Replicas {
		if now, ok := y.On(rep.Node); !ok || now.ID != rep.ID {
			did(rep, "is gone, "+rep.Role.String())
		}
	}
	for _, rep := range y.Replicas {
		switch before, ok := x.On(rep.Node); {
		case !ok || before.ID != rep.ID:
			did(rep, "is new, "+rep.Role.String())
		case before.Role != rep.Role:
			did(rep, fmt.Sprintf("is %s, not %s", rep.Role, before.Role))
		}
	}
	return out
}
