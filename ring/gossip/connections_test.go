package gossip

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringfence/ringfence/ring"
)

// overConnections is a change for start. accept may be nil.
func overConnections(t *testing.T, accept func(net.Conn) (net.Conn, error)) func(*Config) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if accept == nil {
		accept = func(nc net.Conn) (net.Conn, error) { return nc, nil }
	}
	return func(c *Config) {
		c.Transport = OverConnections(Connections{
			Listener: ln,
			Accept:   accept,
			Dial: func(ctx context.Context, addr string) (net.Conn, error) {
				return new(net.Dialer).DialContext(ctx, "tcp", addr)
			},
			Logger: slog.New(slog.DiscardHandler),
		})
	}
}

// TestGossipOverConnections: members find each other, hear news, notice a death, and see the dead
// one again, all without UDP.
func TestGossipOverConnections(t *testing.T) {
	t.Parallel()
	a := start(t, 1, overConnections(t, nil))
	b := start(t, 2, overConnections(t, nil), a.Addr())
	c := start(t, 3, overConnections(t, nil), a.Addr())
	for _, g := range []*Gossip{a, b, c} {
		see(t, g, "three members", has(1, 2, 3))
	}
	b.SetEpoch(9)
	see(t, c, "b's epoch", func(v View) bool { return v.Members[1].Meta.Epoch == ring.Epoch(9) })
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	see(t, a, "the death", has(1, 2))
	start(t, 3, overConnections(t, nil), a.Addr())
	see(t, b, "the return", has(1, 2, 3))
}

// TestRefusedGossipIsToldWhy: a node that gossips in the open hears why it is refused.
func TestRefusedGossipIsToldWhy(t *testing.T) {
	a := start(t, 1, overConnections(t,
		func(nc net.Conn) (net.Conn, error) { return nc, errors.New("give --tls DIR") }))
	b := start(t, 2, nil, a.Addr())
	for end := time.Now().Add(30 * time.Second); ; time.Sleep(10 * time.Millisecond) {
		err := b.JoinError()
		if err != nil && strings.Contains(err.Error(), "give --tls DIR") {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("the error is %v", err)
		}
	}
}

// TestPlainNodesAreNamed: a node with TLS tells its operator that another one has none, but not for
// each packet. A node that cannot be reached is no news.
func TestPlainNodesAreNamed(t *testing.T) {
	for _, c := range []struct {
		err   error
		warns int
	}{
		{errors.New("it takes no encrypted connections"), 1},
		{&net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}, 0},
		{fmt.Errorf("it closed the connection: %w", io.EOF), 0},
	} {
		var log bytes.Buffer
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		transport := OverConnections(Connections{
			Listener: ln,
			Dial:     func(context.Context, string) (net.Conn, error) { return nil, c.err },
			Logger:   slog.New(slog.NewTextHandler(&log, nil)),
		})
		for range 3 {
			if _, err := transport.DialTimeout("10.0.0.1:7421", time.Second); !errors.Is(err, c.err) {
				t.Error(err)
			}
		}
		if err := transport.Shutdown(); err != nil {
			t.Error(err)
		}
		if n := strings.Count(log.String(), "level=WARN"); n != c.warns {
			t.Errorf("%v: %d warnings: %s", c.err, n, log.String())
		}
	}
}
