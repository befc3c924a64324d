package host

import (
	"context"
	"testing"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/family"
	"github.com/ringfence/ringfence/actor/tracing"
)

func TestATailKeepsTheTracesOfAScriptApart(t *testing.T) {
	own := &tracing.Context{TraceID: [16]byte{1}, SpanID: [8]byte{1}}
	other := &tracing.Context{TraceID: [16]byte{2}, SpanID: [8]byte{1}}
	inWorld(t, Options{}, func(t *testing.T, w *world) {
		read := func(c *tracing.Context) []*tail.Record {
			a, err := w.h.Tail().Read(t.Context(),
				&tail.Question{Reader: c.ID(), Filter: tail.Filter{Trace: c.ID()}})
			if err != nil {
				t.Fatal(err)
			}
			return a.Records
		}
		w.auto()
		read(own)
		read(other)
		w.does("log", func(ctx context.Context, p *probe) (string, error) {
			p.s.Logger().InfoContext(ctx, own.ID())
			p.s.Logger().InfoContext(tracing.With(ctx, other), other.ID())
			p.s.WaitUntil(func(context.Context) error { return nil })
			return "", nil
		})
		w.send("a", "Do", "log", func(c *Call) { c.Object.Class, c.Trace = "Room", own })
		w.wait()
		for _, c := range []*tracing.Context{own, other} {
			got := read(c)
			if len(got) != 1 {
				t.Errorf("the trace %s has %d records, want 1", c.ID(), len(got))
			} else if lines := got[0].Logs; len(lines) != 1 || lines[0].Msg != c.ID() {
				t.Errorf("the trace %s has the lines %+v", c.ID(), lines)
			}
		}
	}, func(o *hosting.ClassOptions) {
		o.Family = &family.Family{Serves: func(class string) bool { return class == "Room" },
			Quiet: func(string) bool { return false }}
	})
}
