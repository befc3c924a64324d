package mail

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"
)

// maxCommandBytes bounds what a peer sends before a recipient of its message is accepted.
const maxCommandBytes = 256 << 10

// listener accepts only the mail server. LMTP has no login, so any peer can forge any sender.
type listener struct {
	net.Listener
	serving context.Context
	peers   []netip.Prefix
}

func (l *listener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}

		from, _ := netip.ParseAddrPort(c.RemoteAddr().String()) // an invalid one is refused
		ip := from.Addr().Unmap().WithZone("")
		contains := func(p netip.Prefix) bool { return p.Contains(ip) }
		if ip.IsLoopback() || slices.ContainsFunc(l.peers, contains) {
			release := context.AfterFunc(l.serving, func() { _ = c.SetReadDeadline(time.Now()) })
			return &conn{Conn: c, serving: l.serving, release: release}, nil
		}

		// The failure is temporary: a mail server with a new address must keep its messages.
		fmt.Fprintf(c, "421 4.7.0 %s is not in --lmtp-allow\r\n", ip)
		c.Close()
	}
}

// conn is a connection of the mail server.
type conn struct {
	net.Conn
	serving context.Context
	release func() bool

	firstLine    []byte
	hasRecipient atomic.Bool
	commandBytes atomic.Int64
}

// Read closes the connection at any failure, and never returns io.EOF. Otherwise go-smtp would
// deliver half of a last BDAT chunk as a message, answer half of a command with a permanent
// failure, and read the rest of a message as commands after a timeout.
func (c *conn) Read(p []byte) (int, error) {
	if c.SetReadDeadline(time.Now().Add(idleTime)) == nil && c.serving.Err() == nil {
		if n, err := c.Conn.Read(p); err == nil && c.admit(p[:n]) {
			return n, nil
		}
	}
	c.Close()
	return 0, net.ErrClosed
}

// admit refuses endless commands, and HTTP. A Worker's fetch or a web page comes from loopback too,
// and go-smtp would run the commands in its body.
func (c *conn) admit(read []byte) bool {
	if c.hasRecipient.Load() {
		return true
	}

	if !bytes.HasSuffix(c.firstLine, []byte("\n")) {
		c.firstLine = append(c.firstLine, bytes.SplitAfterN(read, []byte("\n"), 2)[0]...)
	}
	return c.commandBytes.Add(int64(len(read))) <= maxCommandBytes &&
		!bytes.Contains(c.firstLine, []byte(" HTTP/"))
}

// beganWithLHLO reports whether the peer is no Worker's socket: see rawtcp.Conn.Write, which checks
// only the first bytes.
func (c *conn) beganWithLHLO() bool {
	return len(c.firstLine) >= 4 && bytes.EqualFold(c.firstLine[:4], []byte("LHLO"))
}

func (c *conn) Close() error {
	c.release()
	return c.Conn.Close()
}
