package tcp

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/slowtest"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/inmem"
)

// relayWorld has a client, and the nodes 1 and 2. Node 1 relays.
type relayWorld struct {
	t       *testing.T
	net     *inmem.Network
	hosts   [3]*inmem.Host // the client's, then the nodes'
	servers [3]*Server
	stop    [3]func()
}

var relayAddrs = map[ring.NodeID]string{1: "10.0.0.1:7420", 2: "10.0.0.2:7420"}

func inRelayWorld(t *testing.T, body func(*testing.T, *relayWorld)) {
	synctest.Test(t, func(t *testing.T) {
		w := &relayWorld{t: t, net: inmem.New(1)}
		for i, ip := range []string{"10.0.1.1", "10.0.0.1", "10.0.0.2"} {
			var err error
			if w.hosts[i], err = w.net.Host(ip); err != nil {
				t.Fatal(err)
			}
		}
		w.serve(1, &RelayConfig{Net: w.hosts[1].Dial,
			Address: func(n ring.NodeID) string { return relayAddrs[n] }})
		w.serve(2, nil)
		body(t, w)
	})
}

func (w *relayWorld) serve(n ring.NodeID, relay *RelayConfig) {
	ln, err := w.hosts[n].Listen(relayAddrs[n])
	if err != nil {
		w.t.Fatal(err)
	}
	w.servers[n] = NewServer(ServerConfig{Relay: relay, Logger: slog.New(slog.DiscardHandler),
		Handler: func(*Conn) Handler { return &echo{} },
		Handshake: func(transport.Hello) transport.HelloReply {
			return transport.HelloReply{Cluster: myCluster, Node: n}
		}})
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { defer close(done); _ = w.servers[n].Serve(ctx, ln) }()
	w.stop[n] = func() { cancel(); <-done }
	w.t.Cleanup(w.stop[n])
}

func (w *relayWorld) dial(through, to ring.NodeID) (*Relay, *Conn, error) {
	hello := transport.Hello{Purpose: transport.PurposeCalls, WantNode: to}
	opts := DialOptions{Handler: &echo{}, Net: w.hosts[0].Dial}
	r, err := OpenRelay(w.t.Context(), relayAddrs[through], hello, opts)
	if err != nil {
		return nil, nil, err
	}
	w.t.Cleanup(r.Close)
	c, err := r.Dial(w.t.Context(), relayAddrs[to], hello, opts)
	return r, c, err
}

func (w *relayWorld) mustDial(to ring.NodeID) (*Relay, *Conn) {
	w.t.Helper()
	r, c, err := w.dial(1, to)
	if err != nil {
		w.t.Fatal(err)
	}
	return r, c
}

func (w *relayWorld) wantNothingOpen() {
	w.t.Helper()
	synctest.Wait()
	if a, b, n := w.servers[1].Stats().Open, w.servers[2].Stats().Open,
		w.servers[1].relays.Load(); a != 0 || b != 0 || n != 0 {
		w.t.Errorf("the nodes have %d and %d connections, and %d relays", a, b, n)
	}
}

func TestRelayCarriesLargeFramesOnASlowNetwork(t *testing.T) {
	slowtest.Only(t)
	inRelayWorld(t, func(t *testing.T, w *relayWorld) {
		w.net.Limit(w.hosts[0], w.hosts[1], 1<<20)
		body := bytes.Repeat([]byte("0123456"), 1<<20)
		for to := range relayAddrs { // also to the relaying node itself
			_, c := w.mustDial(to)
			got, err := c.Roundtrip(t.Context(), transport.Request{Name: "a", Body: body})
			if err != nil || c.Peer().Node != to || !bytes.Equal(got.Body[2:], body) {
				t.Fatalf("node %s: %d bytes, %v", c.Peer().Node, len(got.Body), err)
			}
			c.Close()
		}
		time.Sleep(time.Second)
		w.wantNothingOpen()
	})
}

func TestRelayRefuses(t *testing.T) {
	inRelayWorld(t, func(t *testing.T, w *relayWorld) {
		want := func(to ring.NodeID, text string) {
			t.Helper()
			if _, _, err := w.dial(1, to); err == nil || !strings.Contains(err.Error(), text) {
				t.Errorf("node %s: %v; want %q", to, err, text)
			}
		}
		want(0, "not a member")
		want(3, "not a member")
		if _, _, err := w.dial(2, 1); !strings.Contains(fmt.Sprint(err), "unknown connection") {
			t.Errorf("a node without relays: %v", err)
		}
		w.servers[1].relays.Add(maxRelays - 1)
		_, last := w.mustDial(2)
		want(2, "at its limit")
		last.Close()
		synctest.Wait()
		w.mustDial(2)
		w.servers[1].relays.Add(1 - maxRelays)
		w.stop[2]()
		want(2, "cannot reach node 0000000000000002 through 10.0.0.1:7420")
		w.wantNothingOpen()
	})
}

func TestRelayEndsWithTheMember(t *testing.T) {
	inRelayWorld(t, func(t *testing.T, w *relayWorld) {
		_, c := w.mustDial(2)
		w.stop[2]()
		w.wantNothingOpen()
		if c.Err() == nil {
			t.Error("the relayed connection is open")
		}
	})
}

func TestIdleRelayEnds(t *testing.T) {
	inRelayWorld(t, func(t *testing.T, w *relayWorld) {
		w.servers[2].cfg.IdleTimeout = 10 * IdleTimeout
		r, _ := w.mustDial(2)
		<-r.Leaving()
		time.Sleep(goTime)
		w.wantNothingOpen()
	})
}

// stuck is a member that reads nothing.
func (w *relayWorld) stuck(context.Context, string) (net.Conn, error) {
	near, far := net.Pipe()
	w.t.Cleanup(func() { _ = far.Close() })
	return near, nil
}

func TestSilentMemberDoesNotDelayAStop(t *testing.T) {
	inRelayWorld(t, func(t *testing.T, w *relayWorld) {
		w.servers[1].cfg.Relay.Net = w.stuck
		failed := make(chan error)
		go func() {
			_, _, err := w.dial(1, 2)
			failed <- err
		}()
		synctest.Wait()
		began := time.Now()
		w.stop[1]()
		if err := <-failed; err == nil || time.Since(began) > 0 {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}

// untrusting is the Security of a node that accepts no certificate.
type untrusting struct{ Security }

func (untrusting) Server(nc net.Conn) (net.Conn, Principal, error) {
	return nc, Principal{}, transport.Refuse(transport.CodeUntrusted, "no certificate")
}

func TestRelayIsOnlyForAuthenticatedPeers(t *testing.T) {
	inRelayWorld(t, func(t *testing.T, w *relayWorld) {
		w.servers[1].cfg.Security = untrusting{}
		w.servers[1].cfg.Relay.Net = func(context.Context, string) (net.Conn, error) {
			t.Error("the node has dialed the member")
			return nil, errors.ErrUnsupported
		}
		if _, _, err := w.dial(1, 2); transport.CodeOf(err) != transport.CodeUntrusted {
			t.Error(err)
		}
	})
}
