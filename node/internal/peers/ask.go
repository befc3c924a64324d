package peers

import (
	"context"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/tcp"
)

// AskTime is the timeout of one request to another node, unless its context has more patience.
const AskTime = transport.MinAttemptTimeout

// AskAt sends a request to the node at addr. If want is 0, any node there is accepted.
func (p *Peers) AskAt(ctx context.Context, addr string, want ring.NodeID, name string,
	body []byte) ([]byte, error) {
	return p.ask(ctx, []string{addr}, want, name, body, dialOnce)
}

// Ask sends a request to a node. It tries each of the node's addresses until one connects.
func (p *Peers) Ask(ctx context.Context, id ring.NodeID, name string, body []byte) ([]byte, error) {
	return p.ask(ctx, p.addresses(id), id, name, body, dialOnce)
}

// AskOften is Ask, but the connection stays open for the next request.
func (p *Peers) AskOften(ctx context.Context, id ring.NodeID, name string,
	body []byte) ([]byte, error) {
	return p.ask(ctx, p.addresses(id), id, name, body, p.often.Get)
}

// AskUrgently is AskOften on a connection of its own, so that small requests wait for no large
// responses.
func (p *Peers) AskUrgently(ctx context.Context, id ring.NodeID, name string,
	body []byte) ([]byte, error) {
	return p.ask(ctx, p.addresses(id), id, name, body, p.urgent.Get)
}

// Boot returns the boot ID with which a node answers a new connection, or 0 if it does not. Gossip
// cannot tell: it holds a node to be alive for seconds after a crash.
func (p *Peers) Boot(ctx context.Context, id ring.NodeID) ring.BootID {
	for _, addr := range p.addresses(id) {
		c, err := tcp.Dial(ctx, addr, p.hello(transport.PurposeCalls, id), p.dialOptions())
		if err == nil {
			c.Close()
			return c.Peer().Boot
		}
	}
	return 0
}

// dialOnce is like tcp.Pool.Get, but the connection is closed after one request.
func dialOnce(ctx context.Context, addr string, hello transport.Hello,
	opts tcp.DialOptions) (*tcp.Conn, func(failed bool), error) {
	c, err := tcp.Dial(ctx, addr, hello, opts)
	return c, func(bool) { c.Close() }, err
}

func (p *Peers) ask(ctx context.Context, addrs []string, id ring.NodeID, name string, body []byte,
	get func(context.Context, string, transport.Hello, tcp.DialOptions) (*tcp.Conn, func(bool),
		error)) ([]byte, error) {
	asker := ctx
	ctx, cancel := context.WithTimeout(ctx, transport.AttemptTimeout(ctx))
	defer cancel()
	opts := p.dialOptions()
	opts.ConnectTimeout = AskTime / time.Duration(1+len(addrs)) // leaves time for the answer
	err := fmt.Errorf("the address of node %s is not known", id)
	for _, addr := range addrs {
		var c *tcp.Conn
		var done func(failed bool)
		if c, done, err = get(ctx, addr, p.hello(transport.PurposeCalls, id), opts); err != nil {
			continue
		}
		began := time.Now()
		resp, err := c.Roundtrip(ctx, transport.Request{Name: name, Body: body,
			Caller: (*transport.Principal)(hosting.CallerOf(ctx))})
		// If the caller gave up early, the connection may be healthy: keep it for the next request.
		early := asker.Err() != nil && time.Since(began) < AskTime/2
		done(err != nil && !early)
		if err == nil {
			err = resp.Err()
		}
		return resp.Body, err
	}
	return nil, err
}
