package benchcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"

	"github.com/ringfence/ringfence/actor/tracing/export"
)

// startCollector starts a collector that discards its spans, and returns the nodes' variables.
func (e *benchEnv) startCollector(ratio float64) ([]string, error) {
	if export.Start == nil {
		return nil, errors.New("cannot use --traces: this program exports no spans; " +
			"import github.com/ringfence/ringfence/cmd/otel in its main package")
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	e.collector = &http.Server{Handler: http.HandlerFunc(
		func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) })}
	go e.collector.Serve(l)
	return []string{"OTEL_SDK_DISABLED=false", "OTEL_TRACES_EXPORTER=otlp",
		"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=http://" + l.Addr().String(),
		"OTEL_EXPORTER_OTLP_TRACES_PROTOCOL=http/protobuf",
		"OTEL_TRACES_SAMPLER=parentbased_traceidratio",
		fmt.Sprint("OTEL_TRACES_SAMPLER_ARG=", ratio),
		"OTEL_BSP_MAX_QUEUE_SIZE=131072", "OTEL_BSP_MAX_EXPORT_BATCH_SIZE=4096"}, nil
}

// checkSpans fails if a node has dropped spans. Their cost would look smaller than it is.
func (e *benchEnv) checkSpans(ctx context.Context) error {
	for _, addr := range e.Servers {
		m, err := e.nodeMetrics(ctx, addr)
		if err != nil {
			return err
		}
		if n := m["ringfence_spans_dropped_total"]; n > 0 {
			return fmt.Errorf("the node at %s dropped %.0f spans; lower --traces", addr, n)
		}
	}
	return nil
}
