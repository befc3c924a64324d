package secure

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/ringfence/ringfence/transport/tcp"
)

// Client implements tcp.Security. Only nodes accept connections, so the other end must be one.
func (f *Files) Client(nc net.Conn) (net.Conn, tcp.Principal, error) {
	if tcp.IsPipe(nc) {
		return f.checkPipe(nc, x509.ExtKeyUsageServerAuth)
	}
	return f.current().connect(nc)
}

// checkPipe replaces TLS on a connection within this process, which nobody else can read or open.
// The peer has this process's own certificate. That is checked as in a handshake, so a renewal or
// an expiry has the same effect as on a socket.
func (f *Files) checkPipe(nc net.Conn, use x509.ExtKeyUsage) (net.Conn, tcp.Principal, error) {
	own := f.current()
	id, err := own.check(own.chain, use)
	return nc, id.Principal, err
}

func (c *credentials) connect(nc net.Conn) (net.Conn, tcp.Principal, error) {
	var id Identity
	var refused error
	below := tcp.NewRecords(nc)
	tc := tls.Client(below, &tls.Config{
		MinVersion: tls.VersionTLS13,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return &c.Certificate, nil
		},
		// The standard check needs a host name. VerifyConnection replaces it.
		InsecureSkipVerify: true,
		VerifyConnection: func(s tls.ConnectionState) error {
			id, refused = c.check(s.PeerCertificates, x509.ExtKeyUsageServerAuth)
			if refused == nil && id.Role != tcp.RoleNode {
				refused = refuse(
					"the certificate %s is not a node certificate: "+
						"start nodes with one that has the role %s", id, tcp.RoleNode)
			}
			return refused
		},
		DynamicRecordSizingDisabled: true,
	})
	switch err := tc.Handshake(); {
	case refused != nil:
		return nil, tcp.Principal{}, refused
	case err != nil:
		return nil, tcp.Principal{}, explain(err)
	}
	return conn{tc, below}, id.Principal, nil
}

// explain adds the probable cause to the error of a failed handshake with a node.
func explain(err error) error {
	const plain = "it does not accept encrypted connections: " +
		"leave out --tls and RINGFENCE_TLS, or start the node with --tls"
	_, garbage := errors.AsType[tls.RecordHeaderError](err)
	op, remote := errors.AsType[*net.OpError](err)
	switch {
	case garbage, remote && op.Op == "remote error":
		return refuse(plain+" (%v)", err)
	case errors.Is(err, io.EOF):
		return fmt.Errorf("it closed the connection in the TLS handshake (%w): "+
			"it has too many connections, or %s", err, plain)
	}
	return fmt.Errorf("TLS handshake: %w", err)
}

// isTLS reports whether a connection starts with a TLS handshake record. A plain connection starts
// with the length of a Hello, which is too small to be mistaken for one.
func isTLS(first [2]byte) bool { return first == [2]byte{0x16, 0x03} }

// Server implements tcp.Security. It requests a certificate, but checks it only after the
// handshake, so that it can tell a refused caller why. A TLS alert has no text.
func (f *Files) Server(nc net.Conn) (net.Conn, tcp.Principal, error) { return f.accept(nc, nil) }

// accept is Server. Unless enrol is nil, it also answers enrolments.
func (f *Files) accept(nc net.Conn, enrol Enroller) (net.Conn, tcp.Principal, error) {
	if tcp.IsPipe(nc) {
		return f.checkPipe(nc, x509.ExtKeyUsageClientAuth)
	}

	var first [2]byte
	if _, err := io.ReadFull(nc, first[:]); err != nil {
		return nil, tcp.Principal{}, err
	}
	begun := &begunConn{nc, first[:]}
	if !isTLS(first) {
		return begun, tcp.Principal{}, refuse("this node accepts only encrypted connections: " +
			"pass --tls DIR or RINGFENCE_TLS, or --context for a login, and in Go client.Options.TLS")
	}
	with := f.current()
	below := tcp.NewRecords(begun)
	config := &tls.Config{
		MinVersion:                  tls.VersionTLS13,
		Certificates:                []tls.Certificate{with.Certificate},
		ClientAuth:                  tls.RequestClientCert,
		SessionTicketsDisabled:      true, // a resumed session would send no certificate
		DynamicRecordSizingDisabled: true,
	}
	if enrol != nil {
		with.offerEnrolment(config)
	}
	c := tls.Server(below, config)
	if err := c.Handshake(); err != nil {
		if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" {
			err = fmt.Errorf("the other end does not accept this node's certificate %s; its own "+
				"error says why (%w)", with.id, err)
		}
		return nil, tcp.Principal{}, err
	}
	state := c.ConnectionState()
	if state.NegotiatedProtocol == enrolProtocol {
		return nil, tcp.Principal{}, answerEnrolment(c, enrol)
	}
	id, err := with.check(state.PeerCertificates, x509.ExtKeyUsageClientAuth)
	return conn{c, below}, id.Principal, err
}

// begunConn is a connection that replays the first bytes, which Server has already read.
type begunConn struct {
	net.Conn
	first []byte
}

func (c *begunConn) Read(b []byte) (int, error) {
	if len(c.first) > 0 {
		n := copy(b, c.first)
		c.first = c.first[n:]
		return n, nil
	}
	return c.Conn.Read(b)
}

// WritesTo implements tcp.WriteThrough.
func (c *begunConn) WritesTo() net.Conn { return c.Conn }

// conn is a TLS connection that writes and closes like a TCP connection.
type conn struct {
	*tls.Conn
	below *tcp.Records
}

// Write writes b with one system call, if the socket accepts it at once.
func (c conn) Write(b []byte) (int, error) {
	c.below.Begin()
	n, err := c.Conn.Write(b)
	flushed := c.below.Flush()
	if err == nil {
		err = flushed
	}
	return n, err
}

// directMost is the most bytes that WriteNow encrypts. The connection's writer sends larger data in
// pieces.
const directMost = 64 << 10

// WriteNow implements tcp.DirectWriter. Data that has been encrypted must be sent, so rest is
// either all of b or empty.
func (c conn) WriteNow(b []byte) (rest []byte) {
	if len(b) > directMost {
		return b
	}
	c.below.Begin()
	_, err := c.Conn.Write(b)
	if c.below.FlushNow() && err == nil {
		return nil
	}
	return b[len(b):] // the next Write also gets the error
}

// Close closes at once. tls.Conn first sends an alert, which can take five seconds if the other end
// reads nothing, and tcp.Conn closes while it holds its lock.
func (c conn) Close() error { return c.below.Close() }

// CloseWrite ends the sending direction of both connections.
func (c conn) CloseWrite() error {
	err := c.Conn.CloseWrite()
	nc := c.below.Conn
	if b, ok := nc.(*begunConn); ok {
		nc = b.Conn
	}
	if half, ok := nc.(interface{ CloseWrite() error }); ok {
		err = errors.Join(err, half.CloseWrite())
	}
	return err
}
