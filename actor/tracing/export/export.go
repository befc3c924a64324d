package export

import (
	"cmp"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"
)

// Start is nil unless the program imports cmd/otel.
var Start func(*slog.Logger) (stop func(), err error)

// Sent and Dropped count the sampled spans of the process.
var Sent, Dropped atomic.Uint64

// IsRequested reports whether the environment asks for spans to be exported.
func IsRequested() bool {
	return ReadOTLPSetting("ENDPOINT") != "" &&
		!strings.EqualFold(ReadSetting("SDK_DISABLED"), "true") &&
		!strings.EqualFold(ReadSetting("TRACES_EXPORTER"), "none")
}

// ReadSetting returns the variable OTEL_name.
func ReadSetting(name string) string { return strings.TrimSpace(os.Getenv("OTEL_" + name)) }

// ReadOTLPSetting returns the exporter's setting for traces, or else the one for all signals.
func ReadOTLPSetting(name string) string {
	return cmp.Or(ReadSetting("EXPORTER_OTLP_TRACES_"+name), ReadSetting("EXPORTER_OTLP_"+name))
}
