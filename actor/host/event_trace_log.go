package host

import (
	"context"
	"log/slog"
	"slices"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/tracing"
)

// traceHandler is the handler of an object's logger. It also adds each line to the record of the
// running event, if that has one, even if the node's log level leaves the line out. An error always
// gets a record.
type traceHandler struct {
	slog.Handler
	b      *instance
	prefix string // of the groups
	attrs  []slog.Attr
}

func (t *traceHandler) Enabled(ctx context.Context, l slog.Level) bool {
	return l >= slog.LevelError || t.b.s.h.tail.On() || t.Handler.Enabled(ctx, l)
}

func (t *traceHandler) WithAttrs(as []slog.Attr) slog.Handler {
	next := *t
	next.Handler, next.attrs = t.Handler.WithAttrs(as), slices.Clip(t.attrs)
	for _, a := range as {
		next.attrs = append(next.attrs, slog.Attr{Key: t.prefix + a.Key, Value: a.Value})
	}
	return &next
}

func (t *traceHandler) WithGroup(name string) slog.Handler {
	next := *t
	next.Handler = t.Handler.WithGroup(name)
	if name != "" {
		next.prefix += name + "."
	}
	return &next
}

func (t *traceHandler) Handle(ctx context.Context, rec slog.Record) error {
	if rec.Level >= slog.LevelError {
		t.recordError(ctx, t.event(ctx), &rec)
	} else if t.b.s.h.tail.On() {
		if r := t.event(ctx); r != nil && r.isRecorded() {
			t.recordLine(ctx, r, &rec)
		}
	}
	if !t.Handler.Enabled(ctx, rec.Level) {
		return nil
	}
	if c := t.findContext(ctx); c != nil {
		rec = rec.Clone()
		rec.AddAttrs(traceAttr(c))
	}
	return t.Handler.Handle(ctx, rec)
}

// recordLine adds a line to the record of r. A script's event may run code of another trace, whose
// line gets a record of its own. Otherwise a tail would show it in the wrong trace.
func (t *traceHandler) recordLine(ctx context.Context, r *run, line *slog.Record) {
	if r.class != r.s.h.family || t.findContext(ctx).ID() == r.findContext().ID() {
		r.trace.log(t, line)
		return
	}
	t.recordApart(ctx, r.trace.head, line)
}

// recordApart gives a line a record of its own.
func (t *traceHandler) recordApart(ctx context.Context, head *tail.Record, line *slog.Record) {
	own := &trace{head: head, came: line.Time}
	own.log(t, line)
	rec := own.record(line.Time)
	rec.Kind = "task"
	rec.Method = "WaitUntil"
	rec.Chain = []string{}
	rec.Caller = ""
	rec.Outcome, rec.Trace = tail.OK, t.findContext(ctx).ID()
	t.b.s.h.tail.Add(rec, false)
}

// findContext returns the trace of a line. If ctx says that there is none, that counts.
func (t *traceHandler) findContext(ctx context.Context) *tracing.Context {
	if ctx != nil {
		if c, ok := ctx.Value(tracing.Key{}).(*tracing.Context); ok {
			return c
		}
	}
	return t.b.findCurrentContext()
}

// traceAttr returns the attribute that names a trace. For nil it is empty, and handlers omit it.
func traceAttr(c *tracing.Context) slog.Attr {
	if c == nil {
		return slog.Attr{}
	}
	return slog.String("trace_id", c.ID())
}

// event returns the running event: that of ctx, or otherwise the one that has the turn.
func (t *traceHandler) event(ctx context.Context) (r *run) {
	if ctx != nil {
		r, _ = ctx.Value(runKey{}).(*run)
	}
	if r == nil {
		t.b.s.mu.Lock()
		t.b.act.EachInProgress(func(ev *tenure.Event) {
			if one := ev.Data.(*run); !one.isOutside() {
				r = one
			}
		})
		t.b.s.mu.Unlock()
	}
	return r
}

func (t *trace) log(h *traceHandler, rec *slog.Record) {
	l := tail.Log{At: rec.Time.UTC(), Level: levelOf(rec.Level), Msg: rec.Message,
		Attrs: map[string]any{}}
	for _, a := range h.attrs {
		addAttr(l.Attrs, "", a)
	}
	rec.Attrs(func(a slog.Attr) bool { addAttr(l.Attrs, h.prefix, a); return true })
	size := tail.LogSize(&l)
	t.mu.Lock()
	defer t.mu.Unlock()
	leftOut := t.cutMark()
	if len(t.logs) < traceLogs && t.size+size <= traceBytes {
		t.logs, t.size = append(t.logs, l), t.size+size
	} else {
		leftOut++
	}
	if leftOut > 0 { // a new map, because the record of a running event may share the old one
		t.logs = append(t.logs, tail.Log{At: l.At, Level: "warn",
			Msg:   "some log lines are omitted: the event logged too much",
			Attrs: map[string]any{"lines": leftOut}})
	}
}

// cutMark removes the last line if it counts the lines that are left out, and returns that count.
// No line of a class looks like it: addAttr never stores an int.
func (t *trace) cutMark() int {
	if last := len(t.logs) - 1; last >= 0 {
		if n, ok := t.logs[last].Attrs["lines"].(int); ok {
			t.logs = t.logs[:last]
			return n
		}
	}
	return 0
}

func levelOf(l slog.Level) string {
	switch {
	case l < slog.LevelInfo:
		return "debug"
	case l < slog.LevelWarn:
		return "info"
	case l < slog.LevelError:
		return "warn"
	}
	return "error"
}

// addAttr adds an attribute to a map that can be encoded as JSON.
func addAttr(to map[string]any, prefix string, a slog.Attr) {
	v := a.Value.Resolve()
	switch v.Kind() {
	case slog.KindGroup:
		if a.Key != "" {
			prefix += a.Key + "."
		}
		for _, inner := range v.Group() {
			addAttr(to, prefix, inner)
		}
	case slog.KindBool, slog.KindInt64, slog.KindUint64:
		to[prefix+a.Key] = v.Any()
	default: // a float may be NaN, and other values may have no JSON
		to[prefix+a.Key] = v.String()
	}
}
