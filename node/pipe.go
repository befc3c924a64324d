package node

import "net"

// Pipe returns a connection to this node that uses no socket, for client.Options.Net. Unlike the
// calls of [Node.Client], those on it pass all checks and limits of the --listen port. With TLS,
// they have the identity of the node's own certificate.
//
// ok is false unless addr is Addr or LocalAddr, and the node is accepting connections. The caller
// should then dial addr, so that a node that starts or stops looks as it does to any other client.
func (n *Node) Pipe(addr string) (nc net.Conn, ok bool) {
	s := n.server.Load()
	isOwn := addr == n.Addr() || addr == n.LocalAddr()
	if s == nil || !isOwn || n.cfg.wired().Switch != nil { // a Switch cuts only sockets
		return nil, false
	}
	return s.Pipe()
}
