package ops

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/transport"
)

// Sender sends a named request to the node at an address, or to any node if that is empty. A
// *client.Client is one.
type Sender interface {
	Request(ctx context.Context, to, name string, body []byte) ([]byte, error)
}

// Client sends operators' requests. Its methods are safe for concurrent use.
type Client struct {
	sender  Sender
	servers []string
	timeout time.Duration // 0: one round
	first   atomic.Int64  // index of the server that has answered last
}

// New returns a client that asks the servers in order, and retries each request until the timeout.
func New(s Sender, servers []string, timeout time.Duration) *Client {
	return &Client{sender: s, servers: servers, timeout: timeout}
}

// At returns a client that asks each of the servers once. It is for requests about one node, and
// for callers that poll.
func At(s Sender, servers ...string) *Client { return &Client{sender: s, servers: servers} }

// A shard that has had no owner for this long has lost its majority.
const copyAfter = 5 * time.Second

// retry is transport.Retry with the client's servers and timeout.
func (c *Client) retry(ctx context.Context, attempt func(context.Context, string) error) error {
	if len(c.servers) == 0 {
		return errors.New("no other node is alive")
	}
	var heard bool // a server has answered in this round
	servers := func() []string {
		heard = false
		first := c.first.Load()
		return slices.Concat(c.servers[first:], c.servers[:first])
	}
	try := func(ctx context.Context, server string) error {
		err := attempt(ctx, server)
		if err == nil || answered(err) && !heard {
			heard = true
			c.first.Store(int64(slices.Index(c.servers, server)))
		}
		return err
	}
	if c.timeout == 0 {
		return transport.TryEach(ctx, servers(), try)
	}
	ctx, cancel := c.limitTime(ctx)
	defer cancel()
	return transport.Retry(ctx, servers, try)
}

// limitTime applies the client's timeout, if it has one.
func (c *Client) limitTime(ctx context.Context) (context.Context, context.CancelFunc) {
	if c.timeout <= 0 {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, c.timeout)
}

// Passes is [transport.Transient].
func Passes(err error) bool { return transport.Transient(err) }

// answered reports whether err is a node's refusal of a request.
func answered(err error) bool {
	_, ok := transport.Answer(err)
	return ok
}

// ask sends a request that may be repeated at will. body returns the body of each attempt.
func (c *Client) ask(ctx context.Context, name string,
	body func() ([]byte, error)) (answer []byte, _ error) {
	err := c.retry(ctx, func(ctx context.Context, server string) error {
		b, err := body()
		if err != nil {
			return transport.Final(err)
		}
		answer, err = c.sender.Request(ctx, server, name, b)
		return err
	})
	return answer, err
}

// askJSON is ask with JSON. A request with MayCopy allows a copy once it has waited copyAfter.
func askJSON[T any](ctx context.Context, c *Client, name string, q any) (*T, error) {
	began := time.Now()
	b, err := c.ask(ctx, name, func() ([]byte, error) {
		if q, ok := q.(interface{ AllowCopy() }); ok && time.Since(began) > copyAfter {
			q.AllowCopy()
		}
		return json.Marshal(q)
	})
	if err != nil {
		return nil, err
	}
	out := new(T)
	return out, unreadable(name, json.Unmarshal(b, out))
}

// askMsgpack is ask with msgpack. If q is nil, the request has no body.
func askMsgpack[T any](ctx context.Context, c *Client, name string, q any) (*T, error) {
	b, err := c.ask(ctx, name, func() ([]byte, error) {
		if q == nil {
			return nil, nil
		}
		return msgpack.Marshal(q)
	})
	if err != nil {
		return nil, err
	}
	out := new(T)
	return out, unreadable(name, transport.DecodeBody(b, out))
}

func unreadable(name string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("cannot read the response to %q: %w", name, err)
}
