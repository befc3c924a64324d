package tcp

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
)

// maxRelays limits the connections that a server relays at one time. They all reach a member from
// one address, so this is well below MaxConnsPerIP.
const maxRelays = 1024

// RelayConfig lets a Server connect its peers to other members.
type RelayConfig struct {
	// Address returns the address of a member of the ring, or "" for any other node. The rule: a
	// peer names a node and never an address. Otherwise it could reach every host of the network.
	Address func(ring.NodeID) string
	// Net connects to that address. nil means TCP.
	Net func(ctx context.Context, addr string) (net.Conn, error)
}

// knows reports whether the server accepts connections for a purpose.
func (s *Server) knows(p transport.Purpose) bool {
	return p >= transport.PurposeCalls && p <= transport.PurposeSockets ||
		p == transport.PurposeRelay && s.cfg.Relay != nil
}

// decideRelay accepts a peer that may connect for calls, if the node that it wants is a member.
func (s *Server) decideRelay(h transport.Hello) transport.HelloReply {
	target := h.WantNode
	h.Purpose, h.WantNode = transport.PurposeCalls, 0
	reply := s.cfg.Handshake(h)
	if reply.Error == "" && s.cfg.Relay.Address(target) == "" {
		reply.Error = fmt.Sprintf("cannot relay to node %s: it is not a member of this cluster",
			target)
	}
	return reply
}

// handlerOf returns the handler of a connection that the server has accepted with reply.
func (s *Server) handlerOf(c *Conn, h transport.Hello, reply transport.HelloReply) Handler {
	if h.Purpose != transport.PurposeRelay {
		return s.cfg.Handler(c)
	}
	return &relaying{s: s, target: h.WantNode, self: h.WantNode == reply.Node}
}

// closeRelays ends all relays. Closing their sockets is not enough: a reader that waits for a
// silent member would not notice. The caller must hold the lock.
func (s *Server) closeRelays() {
	for c := range s.callers {
		if c.purpose == transport.PurposeRelay {
			c.Close()
		}
	}
}

// relaying is the server's end of a relay. Only the connection's reader uses it.
type relaying struct {
	s      *Server
	target ring.NodeID
	self   bool     // the target is this node, which a load balancer has happened to pick
	member net.Conn // nil until the first chunk
	broken bool     // the member takes no more
}

// Frame implements Handler. It connects only for the first chunk. By then the client has given up
// its own attempt to reach the member, which so cannot replace this connection: see Server.replace.
func (r *relaying) Frame(c *Conn, h transport.Header, body []byte) {
	if h.Kind != transport.KindChunk || r.broken {
		return
	}
	if r.member == nil {
		if err := r.connect(c); err != nil {
			c.Refuse(0, err.Error())
			c.CloseAfterFlush(c.times.write)
			return
		}
	}
	if c.passChunk(r.member, body) != nil {
		r.broken = true
		// What the member has sent before its end is still passed on.
		_ = r.member.SetReadDeadline(time.Now().Add(flushTime))
	}
}

// Closed implements Handler.
func (r *relaying) Closed(*Conn, error) {}

// connect dials the member, and passes its bytes to c until one of them ends.
func (r *relaying) connect(c *Conn) error {
	s := r.s
	if s.relays.Add(1) > maxRelays {
		s.relays.Add(-1)
		return fmt.Errorf("it is at its limit of %d relayed connections; close some, "+
			"or add the address of another node", maxRelays)
	}
	ctx, cancel := context.WithCancel(context.Background())
	s.wg.Go(func() {
		<-c.Done()
		cancel()
		s.relays.Add(-1)
	})
	member, err := r.dial(ctx, c)
	if err != nil {
		return err
	}
	r.member = member
	tune(member, transport.PurposeRelay)
	s.wg.Go(func() {
		<-c.Done()
		_ = member.Close()
	})
	s.wg.Go(func() {
		c.sendFrom(member)
		c.CloseAfterFlush(c.times.write)
	})
	return nil
}

func (r *relaying) dial(ctx context.Context, c *Conn) (net.Conn, error) {
	cfg := r.s.cfg.Relay
	addr := cfg.Address(r.target)
	switch {
	case addr == "":
		return nil, fmt.Errorf("node %s has left the cluster", r.target)
	case r.self: // behind NAT, a node may not reach the address that it advertises
		addr = c.nc.LocalAddr().String()
	}
	ctx, cancel := context.WithTimeout(ctx, connectTime)
	defer cancel()
	if cfg.Net != nil {
		return cfg.Net(ctx, addr)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}
