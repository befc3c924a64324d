package cmd

import (
	"log/slog"

	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/actor/tracing/export"
)

// exportSpans starts the export of a node or gateway. A bad setting does not stop the process,
// because platforms give the same OTEL_ variables to all their programs.
func exportSpans(log *slog.Logger) (stop func()) {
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
