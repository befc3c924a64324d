package flow

import (
	"context"
	"log/slog"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor/tracing"
)

// Logger returns a logger that adds the run's ID to each line. It is silent while a pass repeats
// what an earlier one has done, and after a step has returned [ErrSuspended]. So a line between two
// steps appears once, unless the run is stuck there or its node dies.
func (f *Flow) Logger() *slog.Logger {
	return slog.New(passHandler{f.r.s.Logger().Handler(), &f.silent, tracing.From(f.ctx)})
}

func (f *Flow) updateLogger() {
	f.silent.Store(f.pass.Replays() || f.stop != nil || f.probe != nil)
}

type passHandler struct {
	slog.Handler
	silent *atomic.Bool
	trace  *tracing.Context
}

// Handle names the run's trace, because another event may have the turn while a step logs.
func (h passHandler) Handle(ctx context.Context, line slog.Record) error {
	return h.Handler.Handle(context.WithValue(ctx, tracing.Key{}, h.trace), line)
}

func (h passHandler) Enabled(ctx context.Context, l slog.Level) bool {
	return !h.silent.Load() && h.Handler.Enabled(ctx, l)
}

func (h passHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return passHandler{h.Handler.WithAttrs(attrs), h.silent, h.trace}
}

func (h passHandler) WithGroup(name string) slog.Handler {
	return passHandler{h.Handler.WithGroup(name), h.silent, h.trace}
}
