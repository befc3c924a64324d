package rawtcp

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// handshakeTime bounds a TLS handshake.
const handshakeTime = 10 * time.Second

// ErrUpgraded ends a read that was waiting when the connection began its upgrade.
var ErrUpgraded = errors.New("the socket was upgraded to TLS")

// Conn is a connection. One Read may run beside one of Write, CloseWrite and Secure.
type Conn struct {
	raw  net.Conn
	top  net.Conn // raw, or TLS over it
	sent []byte   // the first bytes on top: see checkOpening

	greeting greeting

	reading  sync.Mutex // Read holds it, and Secure while it replaces top
	upgraded atomic.Bool
}

// New returns a Conn over raw, which the caller closes.
func New(raw net.Conn) *Conn { return &Conn{raw: raw, top: raw} }

func (c *Conn) Read(p []byte) (int, error) { return c.Reader().Read(p) }

// Reader returns a reader that fails after the next upgrade. Otherwise a read that was meant for
// the plain connection, and starts late, would take the first data of the secure one.
func (c *Conn) Reader() io.Reader { return reader{c, c.upgraded.Load()} }

type reader struct {
	conn     *Conn
	upgraded bool
}

func (r reader) Read(p []byte) (int, error) {
	c := r.conn
	c.reading.Lock()
	defer c.reading.Unlock()
	if r.upgraded != c.upgraded.Load() {
		return 0, ErrUpgraded
	}
	n, err := c.greeting.read(c.top, p)
	if errors.Is(err, os.ErrDeadlineExceeded) { // only Secure sets a deadline
		err = ErrUpgraded
	}
	return n, err
}

// Write refuses to begin one of Ringfence's own protocols.
func (c *Conn) Write(p []byte) (int, error) {
	c.sent = append(c.sent, p[:min(len(p), openingSize-len(c.sent))]...)
	if err := checkOpening(c.sent); err != nil {
		return 0, err
	}
	if beginsLMTP(c.sent) {
		if err := c.greeting.checkForeign(c.top); err != nil {
			return 0, err
		}
	}
	return c.top.Write(p)
}

// CloseWrite ends the sending half.
func (c *Conn) CloseWrite() error {
	if half, ok := c.top.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}

// Secure upgrades the connection, and returns the server's certificate. It first ends a read that
// waits, which would take the server's half of the handshake.
func (c *Conn) Secure(ctx context.Context, o TLS) (*x509.Certificate, error) {
	cfg, err := o.configure()
	if err != nil {
		return nil, err
	}
	if c.top != c.raw {
		return nil, errors.New("the connection has TLS already")
	}
	if err := c.raw.SetReadDeadline(time.Unix(1, 0)); err != nil {
		return nil, err
	}
	c.reading.Lock()
	defer c.reading.Unlock()
	if err := c.raw.SetReadDeadline(time.Time{}); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTime)
	defer cancel()
	c.greeting.ahead = nil // plain text must not pass for secure data
	secure := tls.Client(c.raw, cfg)
	c.upgraded.Store(true)
	c.top, c.sent = secure, nil // also after a failure, so that nothing leaves in plain text
	if err := secure.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	return secure.ConnectionState().PeerCertificates[0], nil
}
