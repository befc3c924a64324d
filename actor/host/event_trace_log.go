package host

import (
	"context"
	"log/slog"
	"slices"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/store/shard"
)

// traceHandler is the handler of an object's logger. It also adds each line to the record of the
// running event, even if the node's log level leaves the line out. An error always gets a record.
type traceHandler struct {
	slog.Handler
	b      *instance
	prefix string // of the groups
	attrs  []slog.Attr
}

// Enabled leaves out only the debug lines of Go classes, whose attributes may be costly to format.
// A script has formatted its line already.
func (t *traceHandler) Enabled(ctx context.Context, l slog.Level) bool {
	if l >= slog.LevelInfo || t.b.s.h.tail.On() || t.Handler.Enabled(ctx, l) {
		return true
	}

	r := eventOfLine(ctx)
	return r != nil && r.class == r.s.h.family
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
	switch r := t.event(ctx, rec.Level); {
	case tail.IsUncaught(ctx):
		t.recordUncaught(ctx, r, &rec)
	case rec.Level >= slog.LevelError:
		t.recordError(ctx, r, &rec)
	case r == nil:
	case r.isRecorded():
		t.recordLine(ctx, r, &rec)
	default:
		if n := r.openNotes(); n != nil {
			n.add(t.convertLine(ctx, &rec))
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
		r.trace.add(t.convertLine(ctx, line))
		return
	}
	t.b.s.h.tail.Add(t.recordApart(ctx, line), false)
}

// recordApart returns a record that has only a line.
func (t *traceHandler) recordApart(ctx context.Context, line *slog.Record) *tail.Record {
	var lines tail.Lines
	lines.Add(t.convertLine(ctx, line), tail.EventBytes)

	id := t.b.id()
	key, facet := shard.SplitNested(id.Key)
	return &tail.Record{At: line.Time.UTC(), Class: id.Class, Key: key, Facet: facet, Kind: "task",
		Method: "WaitUntil", Outcome: tail.OK, Token: uint64(t.b.s.lease.Token()),
		Chain: []string{}, Logs: lines.Logs(), Trace: t.findContext(ctx).ID()}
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

// eventOfLine returns the event of ctx, or nil. ctx may be nil.
func eventOfLine(ctx context.Context) (r *run) {
	if ctx != nil {
		r, _ = ctx.Value(runKey{}).(*run)
	}
	return r
}

// event returns the event of a line: that of ctx, the one that has the turn, or the only one in
// progress. An error is not left to the last, which may wait for hours before it is reported.
func (t *traceHandler) event(ctx context.Context, level slog.Level) *run {
	if r := eventOfLine(ctx); r != nil {
		return r
	}

	t.b.s.mu.Lock()
	defer t.b.s.mu.Unlock()
	var inside, last *run
	count := 0
	t.b.act.EachInProgress(func(ev *tenure.Event) {
		count++
		last = ev.Data.(*run)
		if !last.isOutside() {
			inside = last
		}
	})

	if count == 1 && level < slog.LevelError {
		return last
	}
	return inside
}

func (t *traceHandler) convertLine(ctx context.Context, rec *slog.Record) tail.Log {
	l := tail.Log{At: rec.Time.UTC(), Level: tail.Level(rec.Level), Msg: rec.Message}
	if tail.IsThrown(ctx) {
		l.Level, l.Thrown = tail.Level(slog.LevelError), true
	}

	if len(t.attrs)+rec.NumAttrs() > 0 {
		l.Attrs = map[string]any{}
	}
	for _, a := range t.attrs {
		addAttr(l.Attrs, "", a)
	}
	rec.Attrs(func(a slog.Attr) bool { addAttr(l.Attrs, t.prefix, a); return true })
	return l
}

func (t *trace) add(lines ...tail.Log) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, l := range lines {
		t.lines.Add(l, tail.EventBytes)
	}
}

func (t *trace) copyLines() []tail.Log {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.lines.Logs()
}

// takeLines removes the lines, and returns them.
func (t *trace) takeLines() []tail.Log {
	t.mu.Lock()
	defer t.mu.Unlock()
	logs := t.lines.Logs()
	t.lines = tail.Lines{}
	t.shown = false
	return logs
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
