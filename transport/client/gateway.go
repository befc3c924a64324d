package client

import (
	"context"
	"errors"
	"fmt"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

// Owner implements inner.Client.
func (c innerClient) Owner(id actor.ID, turn int) ring.NodeID {
	r := ref{client: c.Client, id: id}
	v := r.row()
	node, n := v.candidate(turn)
	if n == 0 || turn > 0 && turn%n == 0 {
		c.fetchRing() // the ring may be stale
	}
	return node
}

var errStopping error = &actor.Error{Code: actor.CodeStopping, Outcome: actor.DidNotRun,
	Message: "the client is closed"}

// DialSockets implements inner.Client.
func (c innerClient) DialSockets(ctx context.Context, node ring.NodeID,
	h tcp.Handler) (*tcp.Conn, error) {
	if c.closed.Load() {
		return nil, errStopping
	}
	t := c.table.Load().get()
	if !t.has(node) {
		c.fetchRing()
		return nil, fmt.Errorf("client: node %s is not in the ring of epoch %d", node, c.epoch())
	}
	ctx, cancel := context.WithTimeout(ctx, c.opts.DialTimeout)
	defer cancel()
	hello := c.hello(node)
	hello.Purpose = transport.PurposeSockets
	watched := &socketsHandler{Handler: h, client: c.Client}
	conn, err := tcp.Dial(ctx, t.addrs[node], hello, c.dialOptions(watched))
	if err != nil {
		return nil, err
	}
	c.mu.Lock() // Close waits only for goroutines that started before it took the lock.
	defer c.mu.Unlock()
	if c.closed.Load() {
		conn.Close()
		return nil, errStopping
	}
	c.wg.Go(func() {
		select {
		case <-conn.Done():
		case <-c.ctx.Done():
			conn.Close()
		}
	})
	return conn, nil
}

// socketsHandler passes the epoch of each frame to the client, which then fetches newer rings.
type socketsHandler struct {
	tcp.Handler
	client *Client
}

func (s *socketsHandler) Frame(c *tcp.Conn, h transport.Header, body []byte) {
	s.client.noteEpoch(h.Epoch)
	s.Handler.Frame(c, h, body)
}

// Reach implements inner.Client.
func (c innerClient) Reach(ctx context.Context) (reached, members int, err error) {
	t := c.table.Load().get()
	if t == nil || len(t.addrs) == 0 {
		return 0, 0, errors.New("client: no node is known yet")
	}
	results := make(chan error)
	for node, addr := range t.addrs {
		go func() {
			conn, err := tcp.Dial(ctx, addr, c.hello(node), c.dialOptions(requestHandler{c.Client}))
			if err == nil {
				// A refusal is an answer too, and has the node's epoch.
				_, err = conn.Roundtrip(ctx, transport.Request{Name: "ping"})
				conn.Close()
			}
			results <- err
		}()
	}
	for range t.addrs {
		if failure := <-results; failure != nil {
			err = failure
		} else {
			reached++
		}
	}
	if err != nil {
		c.fetchRing() // the node may have moved or left, and an idle client would not learn that
	}
	return reached, len(t.addrs), err
}
