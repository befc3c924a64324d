package peers

import (
	"context"
	"slices"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

// Address returns a node's most likely address, or "" if none is known.
func (p *Peers) Address(id ring.NodeID) string {
	if all := p.addresses(id); len(all) > 0 {
		return all[0]
	}
	return ""
}

// addresses returns a node's possible addresses, the likeliest first: from Moved, from the ring,
// from gossip, and failing those, from the founding proposal. The ring comes before gossip because
// gossip is less trusted. The sources differ until all have learned the new address of a node that
// moved.
func (p *Peers) addresses(id ring.NodeID) (all []string) {
	add := func(a string) {
		if a != "" && !slices.Contains(all, a) {
			all = append(all, a)
		}
	}
	p.mu.Lock()
	add(p.found[id])
	p.mu.Unlock()
	if r := p.cfg.Members.Ring(); r != nil {
		m, _ := r.Member(id)
		add(m.Addr)
	}
	view := p.cfg.ViewOf(id)
	for _, m := range append(view.Moved, view.Members...) {
		if m.ID == id {
			add(m.Meta.Listen)
		}
	}
	if len(all) > 0 {
		return all
	}
	for _, m := range p.cfg.Members.Founders() {
		if m.ID == id {
			add(m.Addr)
		}
	}
	return all
}

// FollowRing ends the connections to members that a newer ring has at another address. The machine
// at the old address may be gone, and would never close them.
func (p *Peers) FollowRing(old, r *ring.Ring) {
	if old == nil {
		return
	}
	for _, m := range old.Members() {
		if _, stays := r.Member(m.ID); !stays {
			p.noteRemoved(m.ID)
		}
	}
	for _, m := range r.Members() {
		if was, ok := old.Member(m.ID); !ok || was.Addr == m.Addr {
			continue
		}
		p.mu.Lock()
		delete(p.found, m.ID)
		p.renew(m.ID, m.Addr)
		p.mu.Unlock()
	}
}

// noteRemoved lets dropIfRemoved disregard gossip, which shows a node for seconds after its end. A
// new cluster at its address would take those dials for a claim, and stop.
func (p *Peers) noteRemoved(node ring.NodeID) {
	const most = 64
	p.mu.Lock()
	defer p.mu.Unlock()
	p.removed = append(p.removed[max(0, len(p.removed)-most):], node)
}

// How long Moved waits for an answer.
const (
	newAddressTime = time.Second
	// If the new process runs on a copied data directory, the old address answers too.
	oldAddressTime = 300 * time.Millisecond
)

// Moved probes a node that gossip reports at a new address. If the node answers there and not at
// its address in the ring, the links switch at once. The ring cannot record the new address while
// the nodes that have moved are needed for a majority, and a connection to a machine that is gone
// ends only after ten seconds.
func (p *Peers) Moved(node ring.NodeID, addr string) {
	r := p.cfg.Members.Ring()
	p.mu.Lock()
	defer p.mu.Unlock()
	if r == nil || p.ctx.Err() != nil || p.probing[node] || p.found[node] == addr {
		return
	}
	p.probing[node] = true
	p.wg.Go(func() {
		m, _ := r.Member(node)
		moved := m.Addr != addr && p.answers(addr, node, newAddressTime) &&
			!p.answers(m.Addr, node, oldAddressTime)
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.probing, node)
		if moved {
			p.found[node] = addr
			p.renew(node, addr)
		}
	})
}

func (p *Peers) answers(addr string, node ring.NodeID, limit time.Duration) bool {
	ctx, cancel := context.WithTimeout(p.ctx, limit)
	defer cancel()
	return p.Probe(ctx, addr, node) == nil
}

// Probe connects to an address. It fails if the node does not answer there.
func (p *Peers) Probe(ctx context.Context, addr string, node ring.NodeID) error {
	c, err := tcp.Dial(ctx, addr, p.hello(transport.PurposeCalls, node), p.dialOptions())
	if err == nil {
		c.Close()
	}
	return err
}
