package otel_test

import (
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"go.opentelemetry.io/otel/trace"

	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/actor/tracing/export"
	"github.com/ringfence/ringfence/cmd/otel"
)

const (
	traceID     = "4bf92f3577b34da6a3ce929d0e0e4736"
	callerID    = "00f067aa0ba902b7"
	traceparent = "00-" + traceID + "-" + callerID + "-01"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// span is a span in OTLP's JSON.
type span struct {
	TraceID, SpanID, ParentSpanID, TraceState, Name string
	StartTimeUnixNano, EndTimeUnixNano              string
	Kind                                            tracing.Kind
	Status                                          struct{ Message string }
}

// sink receives OTLP as JSON.
type sink struct {
	mu    sync.Mutex
	spans []span
	raw   string
}

func (s *sink) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var request struct {
		ResourceSpans []struct{ ScopeSpans []struct{ Spans []span } }
	}
	body, _ := io.ReadAll(r.Body) // a part of it is no JSON
	if err := json.Unmarshal(body, &request); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.raw += string(body)
	for _, resource := range request.ResourceSpans {
		for _, scope := range resource.ScopeSpans {
			for _, got := range scope.Spans {
				for _, id := range []*string{&got.TraceID, &got.SpanID, &got.ParentSpanID} {
					*id = strings.ToLower(*id) // OTLP allows either case
				}
				s.spans = append(s.spans, got)
			}
		}
	}
}

func (s *sink) read() ([]span, string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.spans), s.raw
}

func serve(t *testing.T, h http.Handler) (url string) {
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s.URL
}

// configure replaces the OTEL_ variables. settings is a list of NAME=VALUE without that prefix.
func configure(t *testing.T, endpoint, settings string) {
	for _, v := range os.Environ() {
		if name, _, _ := strings.Cut(v, "="); strings.HasPrefix(name, "OTEL_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", endpoint)
	for v := range strings.FieldsSeq(settings) {
		name, value, _ := strings.Cut(v, "=")
		t.Setenv("OTEL_"+name, value)
	}
}

// start exports to h. stop returns the log.
func start(t *testing.T, h http.Handler, settings string) (stop func() string) {
	configure(t, serve(t, h), "EXPORTER_OTLP_PROTOCOL=http/json "+settings)
	var log strings.Builder
	end, err := otel.Start(slog.New(slog.NewTextHandler(&log, nil)))
	check(t, err)
	t.Cleanup(end)
	return func() string { end(); return log.String() }
}

func finishSpans(n int) {
	for range n {
		_, s := tracing.Begin(nil, tracing.Server)
		s.Finish("")
	}
}

func TestSpanKeepsItsIDsAndTimes(t *testing.T) {
	var collector sink
	stop := start(t, &collector, "SERVICE_NAME=shop")
	c, s := tracing.Begin(tracing.Parse(traceparent, "a=b"), tracing.Consumer)
	s.Name = "\xff" + strings.Repeat("x", 1000)
	s.Attrs = []tracing.Attr{{Key: "class", Value: "Cart\xff"}, {Key: "shard", Value: 7}}
	s.Finish("deadline")
	stop()
	want := span{TraceID: traceID, SpanID: trace.SpanID(c.SpanID).String(), ParentSpanID: callerID,
		TraceState: "a=b", Name: "?" + strings.Repeat("x", 255), Kind: tracing.Consumer,
		StartTimeUnixNano: strconv.FormatInt(s.Start.UnixNano(), 10),
		EndTimeUnixNano:   strconv.FormatInt(s.End.UnixNano(), 10)}
	want.Status.Message = "deadline"
	got, raw := collector.read()
	if !slices.Equal(got, []span{want}) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	for _, text := range []string{`"shop"`, `"Cart?"`, `"shard"`, `"error.type"`} {
		if !strings.Contains(raw, text) {
			t.Errorf("%s is missing in %s", text, raw)
		}
	}
}

func TestExportNeedsAnEndpointAndValidSettings(t *testing.T) {
	url := serve(t, new(sink))
	const endpoint = "EXPORTER_OTLP_TRACES_ENDPOINT="
	for _, c := range [][2]string{
		{"EXPORTER_OTLP_ENDPOINT="}, {"SDK_DISABLED=TRUE"}, {"TRACES_EXPORTER=none"},
		{"TRACES_EXPORTER=zipkin", "otlp or none"},
		{"EXPORTER_OTLP_PROTOCOL=udp", "grpc"},
		{endpoint + strings.TrimPrefix(url, "http://"), "http://HOST"},
		{endpoint + strings.Replace(url, "//", "//ann:secret@", 1), "_HEADERS"},
		{"EXPORTER_OTLP_HEADERS=key:secret", "NAME=VALUE"},
		{"TRACES_SAMPLER=some", "always_on"},
		{"TRACES_SAMPLER=traceidratio TRACES_SAMPLER_ARG=1%", "0 to 1"},
		{"BSP_MAX_QUEUE_SIZE=-1", "from 1 to"},
		{"BSP_MAX_QUEUE_SIZE=9223372036854775807", "from 1 to"},
		{"BSP_MAX_EXPORT_BATCH_SIZE=-1", "from 1 to"},
		{"BSP_SCHEDULE_DELAY=0", "from 1 to"},
		{"BSP_SCHEDULE_DELAY=1s", "from 1 to"},
		{"BSP_EXPORT_TIMEOUT=1s", "from 0 to"},
		{"EXPORTER_OTLP_HEADERS=Basic/secret==", "NAME=VALUE"},
		{"RESOURCE_ATTRIBUTES=city=K%F6ln", "UTF-8"},
	} {
		configure(t, url, c[0])
		_, err := otel.Start(nil)
		if tracing.Enabled() || (err == nil) != (c[1] == "") || err != nil &&
			(!strings.Contains(err.Error(), c[1]) || strings.Contains(err.Error(), "secret")) {
			t.Fatalf("%s: enabled: %v, error %v; want %q", c[0], tracing.Enabled(), err, c[1])
		}
	}
}

func TestSamplersDecideByParentOrID(t *testing.T) {
	parents := []*tracing.Context{{TraceID: [16]byte{15: 1}},
		{TraceID: [16]byte{8: 0xff}, Sampled: true}}
	for name, want := range map[string][2]bool{
		"": {false, true}, "always_on": {true, true}, "always_off": {false, false},
		"traceidratio": {true, false}, "parentbased_traceidratio": {false, true},
	} {
		stop := start(t, new(sink), "TRACES_SAMPLER_ARG=0.01 TRACES_SAMPLER="+name)
		for i, parent := range parents {
			if _, s := tracing.Begin(parent, tracing.Server); (s != nil) != want[i] {
				t.Errorf("sampler %q, parent %d: sampled is not %v", name, i, want[i])
			}
		}
		stop()
	}
}

func TestApplicationsSpanIsTheParent(t *testing.T) {
	start(t, new(sink), "")
	want := tracing.Parse(traceparent, "")
	ctx := trace.ContextWithSpanContext(t.Context(), trace.NewSpanContext(trace.SpanContextConfig{
		TraceID: want.TraceID, SpanID: want.SpanID, TraceFlags: trace.FlagsSampled}))
	if got := tracing.From(ctx).Traceparent(); got != traceparent {
		t.Errorf("got the parent %q", got)
	}
}

func TestFullQueueDropsAndCountsSpans(t *testing.T) {
	reached, release := make(chan bool, 10), make(chan bool)
	stop := start(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		reached <- true
		<-release
	}), "BSP_MAX_QUEUE_SIZE=10")
	export.Sent.Store(0)
	export.Dropped.Store(0)
	finishSpans(10)
	<-reached
	finishSpans(100)
	close(release)
	log, sent, dropped := stop(), export.Sent.Load(), export.Dropped.Load()
	if sent != 20 || dropped != 90 || !strings.Contains(log, "queue is full") {
		t.Errorf("sent %d spans and dropped %d, want 20 and 90; log: %s", sent, dropped, log)
	}
}

func TestFailingCollectorIsLoggedOnce(t *testing.T) {
	stop := start(t, http.NotFoundHandler(), "BSP_MAX_EXPORT_BATCH_SIZE=1")
	export.Dropped.Store(0)
	finishSpans(3)
	if log := stop(); strings.Count(log, "\n") != 1 || export.Dropped.Load() != 3 {
		t.Errorf("dropped %d spans; log: %s", export.Dropped.Load(), log)
	}
}

func TestSettingWithoutEffectIsLogged(t *testing.T) {
	for settings, want := range map[string]string{
		"TRACES_SAMPLER_ARG=0.01":  "OTEL_TRACES_SAMPLER_ARG",
		"PROPAGATORS=none":         "OTEL_PROPAGATORS",
		"PROPAGATORS=tracecontext": "",
		"TRACES_SAMPLER_ARG=0.01 TRACES_SAMPLER=parentbased_traceidratio": "",
	} {
		log := start(t, new(sink), settings)()
		if !strings.Contains(log, want) || want == "" && log != "" {
			t.Errorf("%s: got the log %q, want %q", settings, log, want)
		}
	}
}

func TestBatchMayExceedTheSDKsDefaultQueue(t *testing.T) {
	requests := make(chan bool, 10)
	stop := start(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		requests <- true
	}), "BSP_MAX_EXPORT_BATCH_SIZE=4096 BSP_SCHEDULE_DELAY=600000")
	finishSpans(600)
	stop()
	if len(requests) > 1 {
		t.Errorf("got %d batches, want one", len(requests))
	}
}
