package tcp

import (
	"net"

	"github.com/ringfence/ringfence/transport"
)

// Security encrypts connections and authenticates the peer. Package secure implements it. The
// caller sets a deadline on the connection first. An error that is a *transport.Refused has
// transport.CodeUntrusted.
type Security interface {
	// Client secures a connection that this side has opened.
	Client(nc net.Conn) (net.Conn, Principal, error)
	// Server secures a connection that this side has accepted. If the error is a
	// *transport.Refused, the peer is not authenticated, and the caller may use the connection only
	// to send the refusal.
	Server(nc net.Conn) (net.Conn, Principal, error)
}

// Principal is the peer's identity from its certificate. Without TLS it is empty.
type Principal struct {
	Role string // one of the roles below
	Name string // for messages and logs
	// Token is the ID of the token that has bought the certificate, or "" if it was issued by hand.
	Token string
}

// The roles that a certificate can have.
const (
	RoleNode    = "node"    // a member of the cluster
	RoleGateway = "gateway" // calls objects on behalf of users, and holds WebSockets
	RoleClient  = "client"  // calls objects
	RoleReader  = "reader"  // has read-only access
	RoleAdmin   = "admin"   // may do everything except act as a member or hold WebSockets
	// RoleDeployer deploys and tails the Workers that its token names, and uses their stores.
	RoleDeployer = "deployer"
)

// mayConnect returns why p may not open this connection, or "". Only nodes may connect as members,
// and only gateways and nodes for WebSockets. Members trust each other's frames, and objects trust
// what gateways report about sockets, so any other role could forge them.
func (p Principal) mayConnect(h transport.Hello) string {
	member := h.Node != 0 || h.Purpose == transport.PurposeRaft ||
		h.Purpose == transport.PurposeBulk
	switch {
	case p.Role == "", p.Role == RoleNode:
		return ""
	case member:
		return "a certificate with the role " + p.Role + " cannot join the cluster: " +
			"start nodes with one that has the role " + RoleNode
	case h.Purpose == transport.PurposeSockets && p.Role != RoleGateway:
		return "a certificate with the role " + p.Role + " cannot hold WebSockets: " +
			"start gateways with one that has the role " + RoleGateway
	}
	return ""
}
