package replica

import (
	"context"
	"fmt"
	"slices"

	"github.com/ringfence/ringfence/ring"
)

// DeclineLeadership makes this node's replicas decline leadership, because the node is about to
// stop. Safe from any goroutine.
func (d *Driver) DeclineLeadership() {
	d.inbox.call(func() {
		d.declines = true
		for _, m := range d.order {
			m.guard(m.g.Decline)
			d.enqueue(m)
		}
	})
}

// Successors returns the nodes that could take over a group from this one now, by ascending replica
// ID. It returns none if this node holds no open token for the group, and an error only if ctx
// ends. Safe from any goroutine.
func (d *Driver) Successors(ctx context.Context, g ring.GroupID) ([]ring.NodeID, error) {
	return ask(ctx, d, func() (out []ring.NodeID) {
		if m := d.groups[g]; m != nil && !m.halted && m.lease != nil {
			m.guard(func() {
				for _, r := range m.g.Filled() {
					if n, ok := m.nodes.of(r); ok && !m.trails(n) {
						out = append(out, n)
					}
				}
			})
		}
		return out
	})
}

// MayFindSuccessor reports whether this node owns a group that another node may be able to take
// over soon, even if none can now: a voter on that node responds and does not decline leadership.
// Safe from any goroutine.
func (d *Driver) MayFindSuccessor(ctx context.Context) bool {
	found, err := ask(ctx, d, func() bool {
		return slices.ContainsFunc(d.order, func(m *member) (some bool) {
			if !m.halted && m.lease != nil {
				m.guard(func() { some = m.g.MayFindSuccessor() })
			}
			return some
		})
	})
	return found && err == nil
}

// HandOver releases a group's token and passes leadership to a node that Successors has named. What
// the owner has submitted takes effect first. HandOver returns when the release is proposed; Hint
// shows when the other node leads. If that does not happen, this node acquires the token again
// after two election timeouts. Safe from any goroutine.
func (d *Driver) HandOver(ctx context.Context, g ring.GroupID, to ring.NodeID) error {
	return d.on(ctx, func() error { return d.handOver(g, to) })
}

// handOver is HandOver on the driver's goroutine.
func (d *Driver) handOver(g ring.GroupID, to ring.NodeID) error {
	m := d.groups[g]
	if m == nil || m.halted || m.lease == nil {
		return fmt.Errorf("replica: this node does not own %s, so it cannot hand it over", g)
	}
	err := fmt.Errorf("replica: %s: node %s has no replica that could lead now", g, to)
	m.guard(func() {
		for _, r := range m.g.Filled() {
			if n, _ := m.nodes.of(r); n != to {
				continue
			}
			err = nil
			if !m.g.HandOver(r) {
				err = fmt.Errorf("replica: %s: the token has just ended", g)
			}
			return
		}
	})
	d.enqueue(m)
	return err
}
