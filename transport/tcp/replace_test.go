package tcp

import (
	"context"
	"net"
	"testing"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
)

// TestConnectionIsReplaced: when a client connects again under the ID of a connection that it has
// lost, the server has ended that one. Others stay.
func TestConnectionIsReplaced(t *testing.T) {
	addr, _, s := serveWith(t, ServerConfig{})
	connectFrom := func(node ring.NodeID, id ring.BootID) *Conn {
		t.Helper()
		c, err := Dial(t.Context(), addr, transport.Hello{Purpose: transport.PurposeCalls, Node: node,
			Boot: id}, DialOptions{Handler: newCollector()})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		return c
	}
	connect := func(id ring.BootID) *Conn { return connectFrom(0, id) }
	first, other, none := connect(1), connect(2), connect(0)
	// A node has many connections at once.
	nodes := []*Conn{connectFrom(7, 3), connectFrom(7, 3), connectFrom(7, 1)}
	eventually(t, "six connections", func() bool { return s.callConns() == 6 })
	again, more := connect(1), connect(0)
	<-first.Done()
	eventually(t, "seven connections", func() bool { return s.callConns() == 7 })
	for i, c := range append(nodes, other, none, again, more) {
		if err := c.Err(); err != nil {
			t.Errorf("connection %d has ended: %v", i, err)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.clients) != 2 { // not those of nodes
		t.Errorf("%d connections with an ID are known, want 2", len(s.clients))
	}
}

// A halted server finds a client's abandoned dials beside its present one. Whichever it reads
// first, the newest connection stays.
func TestAbandonedDialReplacesNothing(t *testing.T) {
	addr, _, s := serveWith(t, ServerConfig{})
	early, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer early.Close()
	eventually(t, "the first connection", func() bool { return s.Stats().Open == 1 })
	hello := transport.Hello{Purpose: transport.PurposeCalls, Boot: 1}
	live, err := Dial(t.Context(), addr, hello, DialOptions{Handler: newCollector()})
	if err != nil {
		t.Fatal(err)
	}
	defer live.Close()
	eventually(t, "the second connection", func() bool { return s.callConns() == 1 })
	_, err = Dial(t.Context(), addr, hello, DialOptions{Handler: newCollector(),
		Net: func(context.Context, string) (net.Conn, error) { return early, nil }})
	if _, answered := transport.Answer(err); err == nil || answered || live.Err() != nil {
		t.Errorf("the abandoned dial: %v; the live connection: %v", err, live.Err())
	}
}
