package node

import (
	"context"
	"slices"

	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/ring"
)

// processes implements host.Processes.
type processes struct{ n *Node }

func (p processes) Self() host.Process {
	return host.Process{Node: p.n.self.ID, Boot: p.n.self.Boot}
}

func (p processes) Lives(ctx context.Context, other host.Process) bool {
	if other.Node == p.n.self.ID {
		return other == p.Self()
	}
	peers := p.n.inbound.peers.Load()
	return peers != nil && peers.Boot(ctx, other.Node) == other.Boot
}

// EndedWithAll implements host.Outages. The ring with which this process began has the processes
// that ran when its predecessor ended. If it has met one of them since, they ended one by one.
func (p processes) EndedWithAll(dead host.Process) bool {
	first, g := p.n.known.atStart.Load(), p.n.known.gossip.Load()
	if first == nil || g == nil {
		return false
	}
	if m, ok := first.Member(dead.Node); !ok || m.Boot != dead.Boot {
		return false
	}

	hasMet := func(m ring.Member) bool { return m.Boot != 0 && g.FirstBoot(m.ID) == m.Boot }
	return len(g.View().Members) > 1 && !slices.ContainsFunc(first.Members(), hasMet)
}

var _ host.Outages = processes{}
