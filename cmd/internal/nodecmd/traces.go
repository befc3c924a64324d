package nodecmd

import (
	"log/slog"

	"github.com/ringfence/ringfence/actor/redact"
	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/actor/tracing/export"
)

// exportSpans starts the export of a node or gateway. A bad setting does not stop the process,
// because platforms give the same OTEL_ variables to all their programs.
func exportSpans(log *slog.Logger, secrets *redact.Secrets) (stop func()) {
	if secrets != nil {
		tracing.SetFilter(func(s *tracing.Span) *tracing.Span { return redactSpan(secrets, s) })
	}
	switch {
	case !export.IsRequested() || tracing.Enabled():
	case export.Start == nil:
		log.Warn("this program cannot export spans", "component", "tracing", "advice",
			"import github.com/ringfence/ringfence/cmd/otel in its main package")
	default:
		stop, err := export.Start(log)
		if err == nil {
			return stop
		}
		log.Error("tracing is off", "component", "tracing", "error", err)
	}
	return func() {}
}

// redactSpan returns s without secrets. Callers choose the names of methods, and the tracestate.
func redactSpan(secrets *redact.Secrets, s *tracing.Span) *tracing.Span {
	if secrets.Text(redact.Anyone, s.State) != s.State { // it passes through all Workers of a trace
		s = new(*s)
		s.State = ""
	}
	owner := ""
	for _, a := range s.Attrs {
		if a.Key == "ringfence.worker" || a.Key == "ringfence.class" {
			owner, _ = a.Value.(string)
		}
	}
	return redact.Value(secrets, owner, s)
}
