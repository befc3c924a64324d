package redact

import (
	"cmp"
	"context"
	"encoding"
	"fmt"
	"log/slog"
	"slices"
)

// ownAttrs are to a line what ownFields are to a record.
var ownAttrs = []string{"component", "node", "trace_id"}

// Logger returns a logger that redacts the message and all attributes of each line. It does not see
// the attributes that log has already.
func (s *Secrets) Logger(log *slog.Logger) *slog.Logger {
	if s == nil {
		return log
	}
	return slog.New(&handler{Handler: log.Handler(), secrets: s})
}

// handler remembers what WithAttrs and WithGroup have added, and redacts it with each line: a
// logger lives as long as its object, whose key may become a secret meanwhile.
type handler struct {
	slog.Handler // has all that was added, as it was given
	secrets      *Secrets
	parent       *handler
	attrs        []slog.Attr
	group        string
}

func (h *handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &handler{h.Handler.WithAttrs(slices.Clone(attrs)), h.secrets, h, attrs, ""}
}

func (h *handler) WithGroup(name string) slog.Handler {
	return &handler{h.Handler.WithGroup(name), h.secrets, h, nil, name}
}

func (h *handler) Handle(ctx context.Context, line slog.Record) error {
	t := h.secrets.load()
	if t == nil {
		return h.Handler.Handle(ctx, line)
	}
	attrs := slices.Collect(line.Attrs)
	owner := cmp.Or(h.findOwner(), findOwnerAttr(attrs))
	out := slog.NewRecord(line.Time, line.Level, t.hideText(owner, line.Message), line.PC)
	attrs, _ = t.hideAttrs(owner, attrs)
	out.AddAttrs(attrs...)
	next, _ := h.hideAdded(t, owner)
	return next.Handle(ctx, out)
}

// findOwner prefers the first attributes, which the process has added before a class could.
func (h *handler) findOwner() string {
	if h == nil {
		return ""
	}
	return cmp.Or(h.parent.findOwner(), findOwnerAttr(h.attrs))
}

func findOwnerAttr(attrs []slog.Attr) string {
	for _, a := range attrs {
		if isAmong(ownerFields, a.Key) {
			return readOwner(a.Key, a.Value.Resolve().String())
		}
	}
	return ""
}

// hideAdded returns h.Handler, or a copy without the secrets that it has.
func (h *handler) hideAdded(t *table, owner string) (_ slog.Handler, changed bool) {
	if h.parent == nil {
		return h.Handler, false
	}
	next, above := h.parent.hideAdded(t, owner)
	attrs, changed := t.hideAttrs(owner, h.attrs)
	switch group := t.hideText(owner, h.group); {
	case !above && !changed && group == h.group:
		return h.Handler, false
	case group != "":
		return next.WithGroup(group), true
	}
	return next.WithAttrs(attrs), true
}

func (t *table) hideAttrs(owner string, attrs []slog.Attr) (out []slog.Attr, changed bool) {
	out = make([]slog.Attr, len(attrs))
	for i, a := range attrs {
		of := owner
		if slices.Contains(ownAttrs, a.Key) {
			of = nobody
		}
		value, hidden := t.hideLogValue(of, a.Value.Resolve())
		out[i] = slog.Attr{Key: t.hideText(nobody, a.Key), Value: value}
		changed = changed || hidden || out[i].Key != a.Key
	}
	return out, changed
}

func (t *table) hideLogValue(owner string, v slog.Value) (_ slog.Value, changed bool) {
	switch v.Kind() {
	case slog.KindGroup:
		attrs, changed := t.hideAttrs(owner, v.Group())
		return slog.GroupValue(attrs...), changed
	case slog.KindString, slog.KindAny:
		text := formatLogValue(v)
		if hidden := t.hideText(owner, text); hidden != text {
			return slog.StringValue(hidden), true
		}
	}
	return v, false
}

// formatLogValue returns the text that slog.TextHandler would write.
func formatLogValue(v slog.Value) (text string) {
	if v.Kind() == slog.KindString {
		return v.String()
	}
	defer func() { _ = recover() }() // as for a nil pointer; the next handler reports it
	switch x := v.Any().(type) {
	case []byte:
		return string(x)
	case encoding.TextMarshaler:
		b, _ := x.MarshalText() // the next handler reports that too
		return string(b)
	}
	return fmt.Sprintf("%+v", v.Any())
}
