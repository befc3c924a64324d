package host

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/tracing"
)

// TestLogsLeftOut: the last line of a record counts the lines that were too long or too many.
func TestLogsLeftOut(t *testing.T) {
	const traceLogs = 100
	var tr trace
	tr.add(tail.Log{Msg: strings.Repeat("x", tail.EventBytes)})
	for range traceLogs + 2 {
		tr.add(tail.Log{Msg: "short"})
	}
	logs := tr.takeLines()
	last := logs[len(logs)-1]
	if len(logs) != traceLogs+1 || logs[0].Msg != "short" || last.Attrs["lines"] != 3 {
		t.Errorf("%d lines, the last is %+v", len(logs), last)
	}
}

func TestLogsNameTheTrace(t *testing.T) {
	var log strings.Builder
	c := &tracing.Context{TraceID: [16]byte{1}, SpanID: [8]byte{2}}
	opts := Options{Logger: slog.New(slog.NewTextHandler(&log, nil))}
	inWorld(t, opts, func(t *testing.T, w *world) {
		w.does("log", func(ctx context.Context, p *probe) (string, error) {
			p.s.Logger().Info("hello")
			return "", p.s.Await(ctx, func(ctx context.Context) error {
				p.s.Logger().Info("hello")
				p.s.Logger().InfoContext(ctx, "hello")
				return nil
			})
		})
		w.send("a", "Do", "log", func(call *Call) { call.Trace = c })
		w.send("a", "Do", "log")
		w.wait()
	})
	s := log.String()
	if strings.Count(s, "hello") != 6 || strings.Count(s, "trace_id="+c.ID()) != 3 {
		t.Errorf("the log has\n%s", s)
	}
}
