package ops

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/transport"
)

// changeOld makes a change with the requests of version 0.1.0. They have no tickets, so each is
// sent once, with all the time that is left. Such a node cannot hold an alarm: the line is stored
// without it.
func (c *Client) changeOld(ctx context.Context, server string, q *ChangeRequest) error {
	if q.OnlyHeld || q.Pause || q.Resume {
		return errOldNode
	}
	if q.Delete {
		body, err := json.Marshal(DeleteRequest{q.Object, q.Unserved})
		if err == nil {
			err = c.sendOnce(ctx, server, "delete", body)
		}
		if err != nil || q.Line == nil {
			return err
		}
	}
	line := q.Line
	if q.Hold && q.Alarm != nil { // the last of two equal fields counts
		line = slices.Concat(line[:len(line)-1], []byte(`,"alarm":null}`))
	}
	return c.sendOnce(ctx, server, "import", line)
}

func (c *Client) sendOnce(ctx context.Context, server, name string, body []byte) error {
	if end, ok := ctx.Deadline(); ok {
		ctx = transport.WithAttemptTimeout(ctx, time.Until(end))
	}
	_, err := c.sender.Request(ctx, server, name, body)
	e, refused := transport.Answer(err)
	switch {
	case err == nil:
		return nil
	case !refused || e.Code == transport.CodeBusy:
		return fmt.Errorf("%w: %w", ErrMayHaveRun, err)
	case strings.Contains(e.Text, ErrNotEmpty.Error()):
		return ErrNotEmpty
	}
	return e
}
