package gossip

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"
)

const (
	acceptTime = 5 * time.Second  // timeout for an accepted connection to identify itself
	warnPause  = 10 * time.Second // between warnings

	strangersMost    = 512
	strangersMostPer = 64 // from one address
)

// strangers counts the accepted connections that are not yet known to come from a node. Their
// number is bounded, so that they cannot exhaust the file descriptors.
type strangers struct {
	log *slog.Logger

	mu     sync.Mutex
	all    int
	from   map[netip.Addr]int
	warned time.Time
}

func newStrangers(l *slog.Logger) *strangers {
	return &strangers{log: l, from: make(map[netip.Addr]int)}
}

var errStrangers = errors.New("too many connections have not yet identified themselves as nodes")

// enter counts a connection until leave is called. If there are too many, it closes the connection
// and returns nil.
func (s *strangers) enter(nc net.Conn) (leave func()) {
	var ip netip.Addr
	if a, ok := nc.RemoteAddr().(*net.TCPAddr); ok {
		ip = a.AddrPort().Addr().Unmap()
	}
	s.mu.Lock()
	full := s.all >= strangersMost || s.from[ip] >= strangersMostPer
	if !full {
		s.all++
		s.from[ip]++
	}
	s.mu.Unlock()
	if full {
		_ = nc.Close()
		s.refused(nc, errStrangers)
		return nil
	}
	return sync.OnceFunc(func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.all--
		if s.from[ip]--; s.from[ip] == 0 {
			delete(s.from, ip)
		}
	})
}

// refused logs why an accepted connection was refused.
func (s *strangers) refused(nc net.Conn, err error) {
	s.warn("a gossip connection was refused", "from", nc.RemoteAddr().String(), err)
}

// warn logs a warning. It uses debug level instead if the last warning was recent, or if err is an
// ordinary network error.
func (s *strangers) warn(msg, direction, addr string, err error) {
	level := slog.LevelDebug
	if !ofNetwork(err) {
		s.mu.Lock()
		if time.Since(s.warned) >= warnPause {
			level, s.warned = slog.LevelWarn, time.Now()
		}
		s.mu.Unlock()
	}
	s.log.Log(context.Background(), level, msg, direction, addr, "error", err)
}

// ofNetwork reports whether an error says only that the other end is silent, gone or out of reach.
func ofNetwork(err error) bool {
	_, failed := errors.AsType[*net.OpError](err)
	return failed || errors.Is(err, io.EOF) || errors.Is(err, os.ErrDeadlineExceeded) ||
		errors.Is(err, syscall.ECONNRESET) || errors.Is(err, context.DeadlineExceeded) ||
		errors.Is(err, context.Canceled) || errors.Is(err, net.ErrClosed)
}

var errTLS = errors.New(
	"this is TLS, but this node gossips in plain text: start all nodes with --tls, or all without")

// noTLS is the TLS alert "protocol_version". It ends the other node's handshake at once.
var noTLS = []byte{0x15, 0x03, 0x03, 0, 2, 2, 70}

// begun waits for the first byte of a plain connection, and refuses TLS.
func begun(nc net.Conn) (net.Conn, error) {
	_ = nc.SetDeadline(time.Now().Add(acceptTime))
	r := bufio.NewReader(nc)
	first, err := r.Peek(1)
	if err != nil {
		return nil, err
	}
	if first[0] == 0x16 { // a handshake; memberlist's messages begin with other bytes
		_, _ = nc.Write(noTLS)
		return nil, errTLS
	}
	return begunConn{nc, r}, nc.SetDeadline(time.Time{})
}

// begunConn is a connection whose reads go through the buffer r.
type begunConn struct {
	net.Conn
	r *bufio.Reader
}

func (c begunConn) Read(b []byte) (int, error) { return c.r.Read(b) }
