package node

import (
	"context"

	"github.com/ringfence/ringfence/actor/host"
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
