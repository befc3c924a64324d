package cmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
)

// asker sends many JSON requests to a cluster. --timeout applies to each request and not to the
// whole command, which may go through millions of objects.
type asker struct {
	*client.Client
	servers []string
	timeout time.Duration
}

func (f *clientFlags) asker(c *cobra.Command) (*asker, error) {
	if err := f.check(c); err != nil {
		return nil, err
	}
	cl, err := dialServers(c.Context(), f.servers, client.Options{TLS: f.tls})
	if err != nil {
		return nil, err
	}
	return &asker{cl, f.servers, f.timeout}, nil
}

const (
	askAgain = 200 * time.Millisecond
	// A shard that has had no owner for this long has lost its majority.
	copyAfter = 5 * time.Second
)

// ask retries a request until the timeout, because shards may be moving and nodes may be starting.
// Each round allows a node as much time as all rounds before it took, so a slow request succeeds.
func (a *asker) ask(ctx context.Context, name string, question, into any) error {
	began := time.Now()
	var last *transport.Refused // more informative than another node's timeout
	ctx, cancel := context.WithTimeout(ctx, a.timeout)
	defer cancel()
	for {
		if q, ok := question.(interface{ AllowCopy() }); ok && time.Since(began) > copyAfter {
			q.AllowCopy()
		}
		body, ready := question.(json.RawMessage)
		if !ready {
			var err error
			if body, err = json.Marshal(question); err != nil {
				return err
			}
		}
		round := transport.WithPatience(ctx, time.Since(began))
		answer, err := ask(round, a.Client, a.servers, name, body)
		if err == nil {
			if err = json.Unmarshal(answer, into); err != nil {
				err = fmt.Errorf("the answer to %q cannot be read: %w", name, err)
			}
			return err
		}
		if e, ok := errors.AsType[*transport.Refused](err); ok {
			if last = e; e.Code != transport.CodeBusy {
				return err
			}
		}
		select {
		case <-time.After(askAgain):
		case <-ctx.Done():
			if last != nil {
				return fmt.Errorf("%w; if that lasts, doctor says why", last)
			}
			return err
		}
	}
}
