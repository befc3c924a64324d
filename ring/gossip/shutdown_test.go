package gossip

import (
	"errors"
	"log/slog"
	"net"
	"strconv"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
)

// tap is an open Gate that reports each stream.
type tap chan net.Conn

func (tap) Open() bool { return true }

func (t tap) Conn(nc net.Conn) net.Conn {
	t <- nc
	return nc
}

func TestShutdownClosesSilentConnections(t *testing.T) {
	accepted := make(tap, 1)
	check := func(t *testing.T, tr memberlist.Transport, addr string) {
		caller, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer caller.Close()
		nc := <-accepted
		if err := tr.Shutdown(); err != nil {
			t.Fatal(err)
		}
		if err := nc.SetDeadline(time.Time{}); !errors.Is(err, net.ErrClosed) {
			t.Errorf("the connection is still open after Shutdown: %v", err)
		}
	}
	t.Run("plain", func(t *testing.T) {
		mc := memberlist.DefaultLocalConfig()
		mc.BindAddr, mc.BindPort = "127.0.0.1", 0
		g, err := newGated(mc, accepted, nil, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		check(t, g, net.JoinHostPort(mc.BindAddr, strconv.Itoa(mc.BindPort)))
	})
	t.Run("over connections", func(t *testing.T) {
		var c Config
		accept := func(nc net.Conn) (net.Conn, error) { return accepted.Conn(nc), nil }
		overConnections(t, accept)(&c)
		check(t, c.Transport, c.Transport.(*connected).Listener.Addr().String())
	})
}
