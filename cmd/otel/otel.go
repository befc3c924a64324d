package otel

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"
	"unicode/utf8"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"

	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/actor/tracing/export"
)

// flushTime bounds how long a collector can delay the end of a process.
const flushTime = 2 * time.Second

func init() { export.Start = Start }

// Start exports the spans of this process as the OTEL_ variables say, and does nothing unless they
// name an endpoint. It does not wait for the collector, and leaves OpenTelemetry's global provider
// alone. Calls whose context has a span of the application become children of that span.
//
// Lost spans are reported to log, or to the default logger if it is nil. stop sends the remaining
// spans, for at most two seconds.
func Start(log *slog.Logger) (stop func(), err error) {
	if !export.IsRequested() {
		return func() {}, nil
	}
	if tracing.Enabled() {
		return nil, errors.New("cannot export spans twice; stop the first export")
	}
	s, err := readSettings()
	if err != nil {
		return nil, fmt.Errorf("cannot export spans: %w", err)
	}
	process, err := describeProcess()
	if err != nil {
		return nil, fmt.Errorf("cannot export spans: %w; check OTEL_RESOURCE_ATTRIBUTES", err)
	}
	exporter, err := s.newExporter()
	if err != nil {
		return nil, fmt.Errorf("cannot export spans: %w", err)
	}
	q := &queue{SpanExporter: exporter, size: int64(s.queueSize), log: cmp.Or(log, slog.Default())}
	warnAboutIgnored(q.log)
	provider := sdk.NewTracerProvider(sdk.WithResource(process), sdk.WithIDGenerator(givenIDs{}),
		sdk.WithSampler(sdk.AlwaysSample()), // only sampled spans reach the SDK
		sdk.WithBatcher(q, sdk.WithMaxQueueSize(s.queueSize),
			sdk.WithMaxExportBatchSize(s.batchSize),
			sdk.WithBatchTimeout(time.Duration(s.delay)*time.Millisecond),
			sdk.WithExportTimeout(time.Duration(s.timeout)*time.Millisecond)))
	tracing.Install(&tracer{s.sampler, provider.Tracer("github.com/ringfence/ringfence"), q})
	return sync.OnceFunc(func() {
		tracing.Install(nil)
		ctx, cancel := context.WithTimeout(context.Background(), flushTime)
		defer cancel()
		if err := provider.Shutdown(ctx); err != nil {
			q.warn(err, checkCollector)
			_ = exporter.Shutdown(ctx) // cancels the request that hangs
		}
	}), nil
}

// describeProcess leaves out the command line, which may have secrets.
func describeProcess() (*resource.Resource, error) {
	process, err := resource.New(context.Background(),
		resource.WithAttributes(attribute.String("service.name", "ringfence"),
			attribute.String("service.instance.id", rand.Text())),
		resource.WithHost(), resource.WithProcessPID(), resource.WithTelemetrySDK(),
		resource.WithFromEnv())
	for _, a := range process.Attributes() {
		// Every batch has these attributes, so none could be encoded.
		if !utf8.ValidString(string(a.Key)) || !utf8.ValidString(a.Value.AsString()) {
			return nil, fmt.Errorf("the attribute %q is not UTF-8", a.Key)
		}
	}
	return process, err
}
