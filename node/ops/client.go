package ops

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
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

const (
	roundPause = 200 * time.Millisecond
	// A shard that has had no owner for this long has lost its majority.
	copyAfter = 5 * time.Second
)

// final wraps an error after which no other server is asked.
type final struct{ error }

// retry is the policy for all requests. It calls attempt with one server after the other until one
// succeeds, and goes round again while the failures may pass: shards move, and nodes start.
//
//   - A round allows each node as much time as all rounds before it took, so that a slow request
//     succeeds in the end.
//   - One of several servers gets only that time, and a second for its refusal to arrive. A server
//     that is cut off must not use up the time of the others.
//   - A round begins with the server that has answered last. Otherwise each request of a long
//     command would wait for a silent one.
func (c *Client) retry(ctx context.Context,
	attempt func(ctx context.Context, server string) error) error {
	if len(c.servers) == 0 {
		return errors.New("no other node is alive")
	}
	if c.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.timeout)
		defer cancel()
	}
	var refusal *transport.Refused // says more than another node's timeout
	for began := time.Now(); ; {
		errs := c.round(transport.WithAttemptTimeout(ctx, time.Since(began)), attempt)
		if len(errs) == 0 {
			return nil
		}
		for _, err := range errs {
			if !Passes(err) {
				return c.summary(errs, err)
			}
			if e, ok := transport.Answer(err); ok {
				refusal = e
			}
		}
		if c.timeout == 0 {
			return c.summary(errs, nil)
		}
		select {
		case <-time.After(roundPause):
		case <-ctx.Done():
			if refusal != nil {
				return fmt.Errorf("%w; if this persists, run doctor", refusal)
			}
			return c.summary(errs, nil)
		}
	}
}

// round tries the servers until one succeeds. If none does, it returns their errors.
func (c *Client) round(ctx context.Context,
	attempt func(ctx context.Context, server string) error) (errs []error) {
	first, answering := int(c.first.Load()), false
	for i := range c.servers {
		n := (first + i) % len(c.servers)
		one, cancel := ctx, context.CancelFunc(func() {})
		if len(c.servers) > 1 {
			one, cancel = context.WithTimeout(ctx, transport.AttemptTimeout(ctx)+time.Second)
		}
		err := attempt(one, c.servers[n])
		cancel()
		if err == nil || answered(err) && !answering {
			answering = true
			c.first.Store(int64(n))
		}
		if err == nil {
			return nil
		}
		if _, ok := errors.AsType[final](err); ok {
			return []error{err}
		}
		if errs = append(errs, err); ctx.Err() != nil {
			break
		}
	}
	return errs
}

// summary returns one error for those of a round. decisive is the one that ends the retries, if
// any.
func (c *Client) summary(errs []error, decisive error) error {
	if f, ok := errors.AsType[final](decisive); ok {
		return f.error
	}
	if e, ok := transport.Answer(decisive); ok {
		return e
	}
	text := func(err error) string { // without the server's address
		for _, s := range c.servers {
			if rest, ok := strings.CutPrefix(err.Error(), s+": "); ok {
				return rest
			}
		}
		return err.Error()
	}
	if slices.ContainsFunc(errs, func(err error) bool { return text(err) != text(errs[0]) }) {
		return fmt.Errorf("the request failed on every node:\n%w", errors.Join(errs...))
	}
	if e, ok := errors.AsType[*transport.Refused](errs[0]); ok {
		return e
	}
	return errs[0]
}

// Passes reports whether a request has failed for a reason that may pass: no node has answered, or
// the one that has is busy or starting.
func Passes(err error) bool {
	if _, ok := errors.AsType[final](err); ok {
		return false
	}
	e, ok := errors.AsType[*transport.Refused](err)
	switch {
	case !ok:
		return true
	case e.Handshake:
		return e.Code != transport.CodeUntrusted && e.Code != transport.CodeForbidden
	}
	return e.Code == transport.CodeBusy || e.Code == transport.CodeNotSequencer ||
		strings.HasPrefix(e.Text, "the cluster is forming")
}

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
			return final{err}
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
