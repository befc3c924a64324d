package otel

import (
	"context"
	"strings"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/ringfence/ringfence/actor/tracing"
)

// maxText bounds the bytes of a span's name and of each attribute, and thereby those of the queue.
const maxText = 256

// tracer implements tracing.Tracer.
type tracer struct {
	sampler
	sdk   trace.Tracer
	queue *queue
}

// sampler decides as sdk.ParentBased does, but allocates no context for the parent.
type sampler struct {
	root          sdk.Sampler
	followsParent bool
}

func (s sampler) Sample(parent *tracing.Context, id [16]byte) bool {
	if s.followsParent && parent != nil {
		return parent.Sampled
	}
	p := sdk.SamplingParameters{ParentContext: context.Background(), TraceID: id}
	return s.root.ShouldSample(p).Decision == sdk.RecordAndSample
}

func (*tracer) FindParent(ctx context.Context, own *tracing.Context) *tracing.Context {
	if own != nil {
		return own
	}
	c := trace.SpanContextFromContext(ctx)
	if hidden := ctx.Value(tracing.Key{}) != nil; hidden || !c.IsValid() {
		return nil
	}
	return &tracing.Context{TraceID: c.TraceID(), SpanID: c.SpanID(), Sampled: c.IsSampled(),
		State: c.TraceState().String()}
}

func (t *tracer) Export(s *tracing.Span) {
	if !t.queue.admitSpan() {
		return
	}
	ctx := tracing.With(context.Background(), &s.Context) // for givenIDs
	if s.Parent != nil {
		state, _ := trace.ParseTraceState(s.State) // empty if it is invalid
		ctx = trace.ContextWithSpanContext(ctx, trace.NewSpanContext(trace.SpanContextConfig{
			TraceID: s.TraceID, SpanID: s.Parent.SpanID, TraceState: state,
			Remote: s.Kind == tracing.Server || s.Kind == tracing.Consumer}))
	}
	_, span := t.sdk.Start(ctx, cleanText(s.Name), trace.WithTimestamp(s.Start),
		trace.WithSpanKind(trace.SpanKind(s.Kind)))
	span.SetAttributes(convertAttrs(s.Attrs)...)
	if code := cleanText(s.Failure); code != "" {
		span.SetStatus(codes.Error, code)
		span.SetAttributes(attribute.String("error.type", code))
	}
	span.End(trace.WithTimestamp(s.End))
}

func convertAttrs(attrs []tracing.Attr) []attribute.KeyValue {
	list := make([]attribute.KeyValue, 0, len(attrs))
	for _, a := range attrs {
		switch v := a.Value.(type) {
		case string:
			list = append(list, attribute.String(a.Key, cleanText(v)))
		case int:
			list = append(list, attribute.Int(a.Key, v))
		case bool:
			list = append(list, attribute.Bool(a.Key, v))
		}
	}
	return list
}

// cleanText returns short and valid UTF-8. Visitors choose some names, and one invalid string would
// keep a whole batch from being encoded.
func cleanText(s string) string {
	if len(s) > maxText {
		s = strings.Clone(s[:maxText])
	}
	return strings.ToValidUTF8(s, "?")
}

// givenIDs makes the SDK keep a span's IDs, which its children have been given already.
type givenIDs struct{}

func (givenIDs) NewIDs(ctx context.Context) (trace.TraceID, trace.SpanID) {
	c := ctx.Value(tracing.Key{}).(*tracing.Context)
	return c.TraceID, c.SpanID
}

func (g givenIDs) NewSpanID(ctx context.Context, _ trace.TraceID) trace.SpanID {
	_, id := g.NewIDs(ctx)
	return id
}
