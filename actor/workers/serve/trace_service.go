package serve

import (
	"cmp"
	"context"
	"log/slog"

	"github.com/ringfence/ringfence/actor/workers/js"
)

// NewTracer returns the tracer for requests that come through service bindings. It uses only
// Logger, Record, Watched and Secrets.
func NewTracer(c Config) js.Tracer {
	c.Logger = cmp.Or(c.Logger, slog.Default())
	h := &handler{Config: c}
	return func(e js.ServiceEvent) (*slog.Logger, func(context.Context, int, error)) {
		t := h.beginTrace(e.Worker, e.Method, e.Path)
		t.chain = []string{e.Caller}
		t.rpc = e.RPC
		t.host = e.Host
		t.batch = e.Batch
		t.emailSize = e.EmailSize
		return slog.New(t), t.report
	}
}
