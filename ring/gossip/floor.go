package gossip

import "github.com/ringfence/ringfence/ring"

// process is one run of a node. Formats are kept by process, because news of an earlier run, with
// another binary, may arrive at any time.
type process struct {
	node ring.NodeID
	boot ring.BootID
}

// CheckFloor returns why m cannot be a member beside nodes with this floor, or nil.
func (m Member) CheckFloor(floor ring.Format) error {
	if m.Meta.Version == "" { // a node that only reads its seeds announces no build
		return nil
	}
	return ring.CheckMember(m.Meta.Listen, m.Meta.Formats, floor)
}

// SetFloor announces Meta.Floor.
func (g *Gossip) SetFloor(f ring.Format) { g.update(func(m *Meta) { m.Floor = f }) }

// Format returns the Meta.Formats of a process, even if it never was in the view.
func (g *Gossip) Format(id ring.NodeID, boot ring.BootID) (f ring.Format, isHeard bool) {
	g.mu.Lock()
	defer g.mu.Unlock()

	if m, ok := g.members[id]; ok && m.Meta.Boot == boot && m.Meta.Version != "" {
		return m.Meta.Formats, true
	}
	f, isHeard = g.formats[process{id, boot}]
	return f, isHeard
}

// noteFormat remembers the format of a process.
func (g *Gossip) noteFormat(m Member) {
	if m.Meta.Version == "" {
		return
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	if g.formats == nil || len(g.formats) > everMax {
		g.formats = map[process]ring.Format{}
	}
	g.formats[process{m.ID, m.Meta.Boot}] = m.Meta.Formats
}

// checkMember refuses a member of this node's cluster that is below the floor, and logs that. A
// node without a cluster passes, because its admission is refused, which ends it with the reason.
func (g *Gossip) checkMember(m Member) error {
	g.noteFormat(m)

	g.mu.Lock()
	own := g.meta
	g.mu.Unlock()
	if own.Cluster.IsZero() || m.Meta.Cluster != own.Cluster {
		return nil
	}

	err := m.CheckFloor(own.Floor)
	if err != nil {
		g.refusals.warn("a member runs an unsupported version", "peer", m.ID.String(), err)
	}
	return err
}

// joinAt exchanges state with the node at addr.
//
// Until the cluster's upgrade has finished, a member looks first, and tells a node below the floor
// nothing. That node logs our refusal only while it sees no other member: see screened.
func (g *Gossip) joinAt(addr string) error {
	g.mu.Lock()
	own := g.meta
	g.mu.Unlock()

	if !own.Cluster.IsZero() && own.Floor < own.Formats {
		seed, err := g.readSeed(addr)
		if err == nil {
			err = g.checkMember(seed.Node)
		}
		if err != nil {
			return err
		}
	}

	_, err := g.list.Join([]string{addr})
	return err
}
