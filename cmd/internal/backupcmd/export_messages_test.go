//go:build slow

package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/stock"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node/nodetest"
	"github.com/ringfence/ringfence/node/ops"
)

// mailer sends a message to the object "a" of a class.
type mailer struct{ s *actor.State }

func (m *mailer) Send(ctx context.Context, class string) error {
	return errors.Join(m.s.Storage().Put(ctx, "last", class),
		m.s.Send(ctx, actor.ID{Class: class, Key: "a"}, "Increment", 1))
}

func (*mailer) Increment(context.Context, int) error { return nil }

func TestExportFailsIfMessagesMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.Start(t, 3, stock.Counter(), actor.Define("Mailer",
			func(_ context.Context, s *actor.State) (*mailer, error) { return &mailer{s}, nil }))
		cl := &shell.Asker{Client: ops.New(c.Client(), []string{c.Node(0).Addr()}, time.Minute)}
		send := func(class string) {
			if err := c.Client().Object("Mailer", "m").Call(t.Context(), "Send", class,
				nil); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}
		export := func(what string, o ops.ExportOptions, fails bool, meanwhile func()) {
			var notes strings.Builder
			x := exportRun{Progress: (&shell.App{Err: &notes}).NewProgress()}
			err := x.run(t.Context(), cl, o, func(ops.Line) error { meanwhile(); return nil })
			if err != nil || errors.Is(x.incomplete(), errBusy) != fails {
				t.Errorf("%s: %v, %v; want a failure: %t", what, err, x.incomplete(), fails)
			}
		}
		send("Counter")
		export("delivered before", ops.ExportOptions{}, false, func() {})
		export("delivered meanwhile", ops.ExportOptions{}, true, func() { send("Counter") })
		export("the callers have stopped", ops.ExportOptions{}, false, func() {})
		one := ops.ExportOptions{Class: "Mailer"}
		export("to another class", one, false, func() { send("Counter") })
		export("within the class", one, true, func() { send("Mailer") })

		setQueue := func(last, count int) {
			line := fmt.Appendf(nil, `{"object":"RingfenceQueue/jobs","storage":`+
				`[{"key":"head","value":{"last":%d,"count":%d}}]}`, last, count)
			q := ops.ChangeRequest{Object: "RingfenceQueue/jobs", Delete: true, Line: line}
			if err := cl.Change(t.Context(), q); err != nil {
				t.Fatal(err)
			}
		}
		setQueue(5, 4)
		export("a queue only grows", ops.ExportOptions{}, false, func() { setQueue(6, 5) })
		export("a queue delivers", ops.ExportOptions{}, true, func() { setQueue(6, 3) })

		send("Countr")
		export("one only waits", ops.ExportOptions{}, false, func() {})
		export("one object", ops.ExportOptions{Class: "Counter", Key: "a"}, false, func() {})
	})
}
