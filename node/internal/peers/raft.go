package peers

import (
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

var (
	_ replica.PacedNetwork    = (*Peers)(nil)
	_ replica.QueueingNetwork = (*Peers)(nil)
)

// bulkyFrame is the size of a frame that opens the link for urgent frames, before it is needed.
const bulkyFrame = 8 << 10

func raftKey(to ring.NodeID) linkKey   { return linkKey{to, transport.PurposeRaft, false} }
func urgentKey(to ring.NodeID) linkKey { return linkKey{to, transport.PurposeRaft, true} }

// SendRaft implements replica.Network.
func (p *Peers) SendRaft(to ring.NodeID, body []byte) {
	sendFrame(p.link(raftKey(to)), body)
	p.prepareUrgent(to, body)
}

// QueueRaft implements replica.QueueingNetwork.
func (p *Peers) QueueRaft(to ring.NodeID, body []byte) {
	if l := p.link(raftKey(to)); l != nil {
		if c := l.Conn(); c != nil {
			c.TrySend(transport.Header{Kind: transport.KindRaft},
				func(b []byte) []byte { return append(b, body...) })
		}
	}
	p.prepareUrgent(to, body)
}

// prepareUrgent dials the second connection once the first carries bulk data.
func (p *Peers) prepareUrgent(to ring.NodeID, body []byte) {
	if len(body) >= bulkyFrame && p.Paces(to) {
		p.link(urgentKey(to))
	}
}

// SendUrgent implements replica.PacedNetwork. Its link carries only copies, so a node is not
// unreachable when that one breaks.
func (p *Peers) SendUrgent(to ring.NodeID, body []byte) { sendFrame(p.link(urgentKey(to)), body) }

// Paces implements replica.PacedNetwork.
func (p *Peers) Paces(to ring.NodeID) bool {
	l := p.link(raftKey(to))
	return l != nil && l.Conn() != nil
}

// sendFrame writes at once if it can, because a lease may depend on the frame.
func sendFrame(l *tcp.Link, body []byte) {
	if l != nil {
		l.TrySendNow(transport.Header{Kind: transport.KindRaft},
			func(b []byte) []byte { return append(b, body...) })
	}
}
