package node

import (
	"github.com/ringfence/ringfence/node/internal/peers"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport/tcp"
)

// relayConfig lets clients outside the cluster's network reach the members through this node.
func (n *Node) relayConfig(p *peers.Peers) *tcp.RelayConfig {
	return &tcp.RelayConfig{Net: n.cfg.dialMember(), Address: func(id ring.NodeID) string {
		if r := n.known.Ring(); r != nil {
			if _, member := r.Member(id); member { // p also knows strangers, from gossip
				return p.Address(id)
			}
		}
		return ""
	}}
}
