//go:build slow

package statuscmd

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/cmd/internal/e2e/cmdtest"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/admin"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
)

// TestTailThatIsRefused: a tail that the application forbids ends with its reason. It does not wait
// for a better answer.
func TestTailThatIsRefused(t *testing.T) {
	t.Parallel()
	cfg := node.Config{Data: t.TempDir(), Listen: "127.0.0.1:0", Shards: 4,
		Logger: slog.New(slog.DiscardHandler),
		Authorize: func(_ context.Context, a actor.Access) error {
			if a.Action == actor.ActionTail {
				return errors.New("events are secret")
			}
			return nil
		}}
	err := node.With(t.Context(), cfg, []actor.Class{stock.Counter()},
		func(ctx context.Context, c *client.Client) error {
			if err := c.Object("Counter", "a").Call(ctx, "Get", nil, nil); err != nil {
				return err // it waits until the node serves
			}
			b, err := c.Request(ctx, "", "status", nil)
			if err != nil {
				return err
			}
			s, err := admin.DecodeStatus(b)
			if err != nil {
				return err
			}
			out, said := cmdtest.NewOutput(), cmdtest.NewOutput()
			f := Follower{App: &shell.App{Out: out, Err: said}, addrs: map[string]string{},
				Asker: &shell.Asker{Conn: c, Servers: []string{s.Nodes[0].Addr}},
				Query: tail.Question{Wait: ops.TailWait}}
			ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
			defer cancel()
			err = f.run(ctx)
			if e, ok := errors.AsType[*transport.Refused](err); !ok ||
				e.Code != transport.CodeForbidden {
				t.Errorf("%v\n%s%s", err, out, said)
			}
			return nil
		})
	if err != nil {
		t.Error(err)
	}
}
