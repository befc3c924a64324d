package host

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/tracing"
)

// TestLogsLeftOut: the last line of a record counts the lines that were too long or too many.
func TestLogsLeftOut(t *testing.T) {
	var tr trace
	tr.log(&traceHandler{}, &slog.Record{Message: strings.Repeat("x", traceBytes)})
	for range traceLogs + 2 {
		tr.log(&traceHandler{}, &slog.Record{Message: "short"})
	}
	last := tr.logs[len(tr.logs)-1]
	if len(tr.logs) != traceLogs+1 || tr.logs[0].Msg != "short" || last.Attrs["lines"] != 3 {
		t.Errorf("%d lines, the last is %+v", len(tr.logs), last)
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
