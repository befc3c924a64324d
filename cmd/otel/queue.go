package otel

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	sdk "go.opentelemetry.io/otel/sdk/trace"

	"github.com/ringfence/ringfence/actor/tracing/export"
)

const checkCollector = "check the collector and OTEL_EXPORTER_OTLP_ENDPOINT"

// queue counts the spans that enter and leave the SDK's queue. The SDK also drops spans when it is
// full, but silently, and only after it has paid for building them.
type queue struct {
	sdk.SpanExporter
	size int64
	log  *slog.Logger

	waiting    atomic.Int64
	overflowed atomic.Bool
	warned     time.Time // the SDK exports one batch at a time
}

// admitSpan reports whether there is room for another span.
func (q *queue) admitSpan() bool {
	if q.waiting.Add(1) <= q.size {
		return true
	}
	q.waiting.Add(-1)
	q.overflowed.Store(true)
	export.Dropped.Add(1)
	return false
}

// ExportSpans reports losses once a minute. It returns no error, since the SDK would log each one.
func (q *queue) ExportSpans(ctx context.Context, spans []sdk.ReadOnlySpan) error {
	q.waiting.Add(-int64(len(spans)))
	advice := checkCollector
	err := q.SpanExporter.ExportSpans(ctx, spans)
	if err != nil {
		export.Dropped.Add(uint64(len(spans)))
	} else {
		export.Sent.Add(uint64(len(spans)))
	}
	if q.overflowed.Swap(false) && err == nil {
		err, advice = errors.New("the queue is full"), "sample fewer traces with OTEL_TRACES_SAMPLER"
	}
	if err != nil && time.Since(q.warned) >= time.Minute {
		q.warned = time.Now()
		q.warn(err, advice)
	}
	return nil
}

func (q *queue) warn(err error, advice string) {
	q.log.Warn("cannot export spans", "component", "tracing", "error", err,
		"effect", "traces are incomplete", "advice", advice)
}
