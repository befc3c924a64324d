package mail

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringfence/ringfence/actor/workers/email"
)

const (
	// maxCommandBytes bounds what a peer sends before a recipient of its message is accepted.
	maxCommandBytes = 256 << 10
	readBuffer      = 32 << 10
)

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
			return &conn{Conn: c, release: release,
				in: bufio.NewReaderSize(connReader{c, l.serving}, readBuffer)}, nil
		}

		// The failure is temporary: a mail server with a new address must keep its messages.
		fmt.Fprintf(c, "421 4.7.0 %s is not in --lmtp-allow\r\n", ip)
		c.Close()
	}
}

// A connReader reads from the mail server until that is silent, or the Server stops.
type connReader struct {
	conn    net.Conn
	serving context.Context
}

// Read closes the connection at any failure, and never returns io.EOF. Otherwise go-smtp would
// deliver half of a last BDAT chunk as a message, answer half of a command with a permanent
// failure, and read the rest of a message as commands after a timeout.
func (r connReader) Read(p []byte) (int, error) {
	if r.conn.SetReadDeadline(time.Now().Add(idleTime)) == nil && r.serving.Err() == nil {
		if n, err := r.conn.Read(p); err == nil {
			return n, nil
		}
	}
	r.conn.Close()
	return 0, net.ErrClosed
}

// conn is a connection of the mail server.
type conn struct {
	net.Conn
	release func() bool

	in           *bufio.Reader
	isWithinLine bool           // the last Read has ended there
	ending       strings.Reader // what go-smtp reads instead of the text of DATA

	firstLine    []byte
	hasRecipient atomic.Bool
	commandBytes atomic.Int64
}

// Write adds the limit to the offer of SIZE. go-smtp must not know the limit: it would refuse a
// last chunk with one reply, and the mail server would wait for those of the other recipients.
func (c *conn) Write(line []byte) (int, error) {
	if string(line) != "250-SIZE\r\n" {
		return c.Conn.Write(line)
	}
	if _, err := fmt.Fprintf(c.Conn, "250-SIZE %d\r\n", email.MaxIncoming); err != nil {
		return 0, err
	}
	return len(line), nil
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
