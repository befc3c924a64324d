package node

import (
	"context"
	"slices"

	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/ring/gossip"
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
// that ran when its predecessor ended.
func (p processes) EndedWithAll(dead host.Process) bool {
	first := p.n.known.atStart.Load()
	if first == nil {
		return false
	}
	if m, ok := first.Member(dead.Node); !ok || m.Boot != dead.Boot {
		return false
	}
	alive := p.n.known.View().Members
	return len(alive) > 1 && !slices.ContainsFunc(alive, func(now gossip.Member) bool {
		then, ok := first.Member(now.ID)
		return ok && then.Boot == now.Meta.Boot
	})
}

var _ host.Outages = processes{}
