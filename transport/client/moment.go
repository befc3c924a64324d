package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/transport"
)

// Moment makes the cluster's backup take a moment, waits until that can be restored, and returns
// its name: a bookmark for [Client.Rewind] and for the command restore. The moment has every write
// that was acknowledged before the call. With TLS, Moment needs the role admin.
//
// It gives up when ctx ends, or after Options.Timeout. The error is an *actor.Error.
func (c *Client) Moment(ctx context.Context) (string, error) {
	var out struct {
		Name string `msgpack:"name"`
	}
	b, err := c.askPatiently(ctx, new(string), "moment", func() []byte { return nil })
	if err == nil {
		err = transport.DecodeBody(b, &out)
	}
	if err != nil {
		return "", failure(operatorCode(err), actor.DidNotRun, err)
	}
	return out.Name, nil
}

// operatorPause is the time between two rounds of an operator's request.
const operatorPause = 100 * time.Millisecond

// askPatiently sends a request that may be repeated at will, to one node after the other, until one
// answers or Options.Timeout has passed. addr is the node to ask first, and becomes the one that
// has answered. Each attempt gets as much time as all before it took, so a slow request succeeds in
// the end.
func (c *Client) askPatiently(ctx context.Context, addr *string, name string,
	body func() []byte) ([]byte, error) {
	patient, cancel := context.WithTimeout(ctx, c.opts.Timeout)
	defer cancel()
	var refusal, last error // a refusal says more than another node's timeout
	for began := time.Now(); patient.Err() == nil; sleep(patient, operatorPause) {
		addrs, _ := c.ringAddrs()
		if i := slices.Index(addrs, *addr); i > 0 {
			addrs[0], addrs[i] = addrs[i], addrs[0]
		}
		for _, to := range addrs {
			one := transport.WithAttemptTimeout(patient, time.Since(began))
			one, cancel := context.WithTimeout(one, transport.AttemptTimeout(one)+time.Second)
			b, err := c.askOften(one, to, 0, transport.Request{Name: name, Body: body(),
				Caller: (*transport.Principal)(actor.CallerOf(ctx))})
			cancel()
			e, refused := errors.AsType[*transport.Refused](err)
			switch {
			case err == nil:
				*addr = to
				return b, nil
			case refused && !passes(e):
				return nil, final(e)
			case refused:
				refusal = e
			default:
				last = err
			}
			if patient.Err() != nil {
				break
			}
		}
	}
	if ctx.Err() != nil {
		return nil, errors.Join(context.Cause(ctx), refusal)
	}
	return nil, cmp.Or(refusal, last, errors.New("no node is known yet"))
}

// passes reports whether a node has refused a request for a reason that may pass.
func passes(e *transport.Refused) bool {
	if e.Handshake {
		return e.Code != transport.CodeUntrusted && e.Code != transport.CodeForbidden
	}
	return e.Code == transport.CodeBusy || e.Code == transport.CodeNotSequencer ||
		strings.HasPrefix(e.Text, "the cluster is forming")
}

// final adds the remedy to the refusal of a node of 0.1.0, which has no code for it. With TLS, such
// a node takes an unknown name for one that only nodes may send.
func final(e *transport.Refused) error {
	if strings.Contains(e.Text, "is not known here") ||
		strings.HasSuffix(e.Text, "one of the roles node") {
		return fmt.Errorf("a node runs an older version (%v); update all nodes", e)
	}
	return e
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// operatorCode returns the code for the failure of an operator's request.
func operatorCode(err error) actor.Code {
	switch {
	case errors.Is(err, context.Canceled):
		return actor.CodeCanceled
	case errors.Is(err, context.DeadlineExceeded):
		return actor.CodeDeadline
	case transport.CodeOf(err) == transport.CodeForbidden:
		return actor.CodeForbidden
	case transport.CodeOf(err) == transport.CodeBusy:
		return actor.CodeUnreachable
	}
	return actor.CodeInternal
}

func failure(code actor.Code, o actor.Outcome, cause error) *actor.Error {
	return (&actor.Error{Code: code, Outcome: o, Message: cause.Error()}).WithCause(cause)
}
