package tcp

import (
	"net"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/ringfence/ringfence/transport"
)

// TestSocketsGiveUp: both ends of a connection give up if data is not acknowledged, and notice when
// the peer is gone. Connections for Raft do so sooner.
func TestSocketsGiveUp(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	for _, c := range []struct {
		p                       transport.Purpose
		unacked, idle, interval int
	}{{transport.PurposeRaft, 3000, 1, 1}, {transport.PurposeCalls, 30000, 15, 5},
		{transport.PurposeBulk, 30000, 15, 5}} {
		// The kernel ends a quiet connection at the first probe after the limit, so two earlier
		// probes may be lost.
		if 1000*(c.idle+c.interval) >= c.unacked {
			t.Errorf("purpose %d: one lost probe ends a quiet connection", c.p)
		}
		nc, err := net.Dial("tcp", ln.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		tune(throughConn{nc}, c.p) // as the client's connections are
		for opt, want := range map[int]int{unix.TCP_USER_TIMEOUT: c.unacked, unix.TCP_NODELAY: 1,
			unix.TCP_KEEPIDLE: c.idle, unix.TCP_KEEPINTVL: c.interval, unix.TCP_KEEPCNT: 3} {
			if got := option(t, nc, opt); got != want {
				t.Errorf("purpose %d: option %d is %d, want %d", c.p, opt, got, want)
			}
		}
		_ = nc.Close()
	}
	accepted := make(chan *Conn, 1)
	addr, _, _ := serveWith(t, ServerConfig{Handler: func(c *Conn) Handler {
		accepted <- c
		return &echo{}
	}})
	c := dial(t, addr, transport.PurposeRaft, &echo{})
	for end, c := range map[string]*Conn{"dialed": c, "accepted": <-accepted} {
		if got := option(t, c.nc, unix.TCP_USER_TIMEOUT); got != int(unackedRaft.Milliseconds()) {
			t.Errorf("%s: %d", end, got)
		}
	}
}

type throughConn struct{ net.Conn }

func (c throughConn) WritesTo() net.Conn { return c.Conn }

func option(t *testing.T, nc net.Conn, opt int) (v int) {
	t.Helper()
	raw, err := socket(nc).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	if e := raw.Control(func(fd uintptr) {
		v, err = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, opt)
	}); e != nil || err != nil {
		t.Fatal(e, err)
	}
	return v
}
