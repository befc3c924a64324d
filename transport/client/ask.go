package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

// Request sends a node a named request ("ring", "status", "where") and returns the body of the
// response. Each name defines its bodies. to is an address, a node's ID in 16 hex digits, or empty
// for any node that answers.
func (c *Client) Request(ctx context.Context, to, name string, body []byte) ([]byte, error) {
	q := transport.Request{Name: name, Body: body,
		Caller: (*transport.Principal)(hosting.CallerOf(ctx))}
	if to == "" {
		var all []error
		addrs, _ := c.ringAddrs()
		if len(addrs) == 0 { // the client of a node that belongs to no cluster yet
			return nil, fmt.Errorf("client: cannot send %q: no node is known yet", name)
		}
		for _, addr := range addrs {
			b, err := c.askWithTimeout(ctx, addr, q)
			if err == nil || ctx.Err() != nil {
				return b, err
			}
			all = append(all, err)
		}
		return nil, fmt.Errorf("client: no node answered %q: %w", name, errors.Join(all...))
	}
	if id, err := ring.ParseNodeID(to); err == nil {
		t := c.table.Load().get()
		if !t.has(id) {
			return nil, fmt.Errorf("client: node %s is not in the ring of epoch %d", to, c.epoch())
		}
		return c.askOften(ctx, t.addrs[id], id, q)
	}
	return c.askOften(ctx, to, 0, q)
}

// askTimeout bounds a request to one of several nodes. That node may itself have to ask others.
const askTimeout = 5 * time.Second

// askWithTimeout bounds the request, so that one slow node does not keep the client from asking the
// next.
func (c *Client) askWithTimeout(ctx context.Context, addr string,
	q transport.Request) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx,
		max(askTimeout, transport.AttemptTimeout(ctx)+time.Second))
	defer cancel()
	return c.ask(ctx, addr, 0, q)
}

// ask sends a request to an address, over an open connection if there is one.
func (c *Client) ask(ctx context.Context, addr string, node ring.NodeID,
	q transport.Request) ([]byte, error) {
	return c.askOver(ctx, addr, q, func(ctx context.Context) (*tcp.Conn, func(bool), error) {
		conn, err := tcp.Dial(ctx, addr, c.hello(node), c.dialOptions(requestHandler{c}))
		return conn, func(bool) { conn.Close() }, err
	})
}

// askOften is ask, but a connection that it dials stays open for the next request.
func (c *Client) askOften(ctx context.Context, addr string, node ring.NodeID,
	q transport.Request) ([]byte, error) {
	return c.askOver(ctx, addr, q, func(ctx context.Context) (*tcp.Conn, func(bool), error) {
		return c.requests.Get(ctx, addr, c.hello(node), c.dialOptions(requestHandler{c}))
	})
}

func (c *Client) askOver(ctx context.Context, addr string, q transport.Request,
	dial func(context.Context) (conn *tcp.Conn, done func(failed bool), err error),
) ([]byte, error) {
	if _, has := ctx.Deadline(); !has {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.opts.Timeout)
		defer cancel()
	}
	conn, release := c.borrowConn(addr)
	done := func(bool) { release() }
	if conn == nil {
		var err error
		dialing, cancel := context.WithTimeout(ctx, c.opts.DialTimeout)
		conn, done, err = dial(dialing)
		cancel()
		if err != nil {
			return nil, err
		}
	}
	resp, err := conn.Roundtrip(ctx, q)
	done(err != nil)
	switch {
	case err != nil && ctx.Err() != nil:
		return nil, fmt.Errorf("%s did not answer %q in time: %w", addr, q.Name, err)
	case err != nil:
		return nil, fmt.Errorf("%s: %w", addr, err)
	case resp.Error != "":
		return nil, fmt.Errorf("%s: %w", addr, resp.Err())
	}
	return resp.Body, nil
}

// borrowConn returns an open connection to the address, or nil. The caller must call done after
// use.
func (c *Client) borrowConn(addr string) (conn *tcp.Conn, done func()) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for l := range c.live {
		if l.addr != addr {
			continue
		}
		if conn, done = l.borrow(); conn != nil {
			return conn, done
		}
	}
	return nil, nil
}

// requestHandler handles the frames of a connection that was dialed only for requests.
type requestHandler struct{ client *Client }

func (a requestHandler) Frame(_ *tcp.Conn, h transport.Header, _ []byte) {
	a.client.noteEpoch(h.Epoch)
}
func (a requestHandler) Closed(*tcp.Conn, error) {}
