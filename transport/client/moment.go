package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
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
	b, err := c.askPatiently(ctx, new(string), "moment", momentBody)
	if err == nil {
		err = transport.DecodeBody(b, &out)
	}
	if err != nil {
		return "", failure(operatorCode(err), actor.DidNotRun, err)
	}
	return out.Name, nil
}

// askPatiently sends a request that may be repeated at will, until a node answers or
// Options.Timeout has passed. addr is the node to ask first, and becomes the one that has answered.
func (c *Client) askPatiently(ctx context.Context, addr *string, name string,
	body func() []byte) (b []byte, err error) {
	patient, cancel := context.WithTimeout(ctx, c.opts.Timeout)
	defer cancel()
	// A round has one node, so that each attempt gets more time. Otherwise a slow request would
	// use up its timeout in the first round of a large cluster.
	var left []string
	nextNode := func() (one []string) {
		if len(left) == 0 {
			left, _ = c.ringAddrs()
			if i := slices.Index(left, *addr); i > 0 {
				left[0], left[i] = left[i], left[0]
			}
		}
		one = left[:min(1, len(left))]
		left = left[len(one):]
		return one
	}
	err = transport.Retry(patient, nextNode, func(ctx context.Context, to string) (err error) {
		ctx, cancel := context.WithTimeout(ctx, transport.AttemptTimeout(ctx)+time.Second)
		defer cancel()
		b, err = c.askOften(ctx, to, 0, transport.Request{Name: name, Body: body(),
			Caller: (*transport.Principal)(hosting.CallerOf(ctx))})
		if err == nil {
			*addr = to
		}
		return err
	})
	if err != nil && ctx.Err() == context.Canceled {
		return nil, interruptedError{context.Cause(ctx)}
	}
	if cause := context.Cause(ctx); err != nil && cause != nil && !errors.Is(err, cause) {
		return nil, errors.Join(cause, err)
	}
	return b, explainOldNode(err)
}

// interruptedError means that the caller has cancelled a request, so no node is to blame.
type interruptedError struct{ cause error }

func (interruptedError) Error() string     { return "interrupted" }
func (e interruptedError) Unwrap() []error { return []error{context.Canceled, e.cause} }

// explainOldNode adds the remedy if a node does not know a request.
func explainOldNode(err error) error {
	if transport.UnknownRequest(err) {
		return fmt.Errorf("a node runs an older version (%v); update all nodes", err)
	}
	return err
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
