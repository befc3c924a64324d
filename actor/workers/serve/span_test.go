//go:build slow

package serve

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/js"
	"github.com/ringfence/ringfence/actor/workers/jstest"
	"github.com/ringfence/ringfence/actor/workers/program"
)

type recorder chan *tracing.Span

func (recorder) Sample(*tracing.Context, [16]byte) bool { return true }
func (r recorder) Export(s *tracing.Span)               { r <- s }

func (recorder) FindParent(_ context.Context, own *tracing.Context) *tracing.Context { return own }

const tracedCode = `export default {
  async fetch(request, env) {
    if (request.method !== "PUT") return env.SELF.fetch(request, { method: "PUT" })
    console.log("hello")
    const { to, own } = Object.fromEntries(new URL(request.url).searchParams)
    if (!to) throw new Error("private")
    return fetch(env[to] ?? to + "/private?private", own && { headers: { traceparent: own } })
  },
  queue() {},
}`

// The tracer belongs to the process, so this test is not parallel.
func TestATraceLeadsFromTheVisitorToTheOutgoingRequest(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.Header.Get("Traceparent"), r.Header.Get("Tracestate"))
	}))
	defer server.Close()
	p := jstest.NewProgram(tracedCode)
	p.External = []binding.Binding{{Kind: binding.Service, Name: "SELF", Target: p.Worker}}
	p.Secrets = map[string]string{"HOOK": server.URL + "/hook"}
	var log strings.Builder
	var recorded []string
	c := Config{Logger: slog.New(slog.NewTextHandler(&log, nil)),
		Pick:   func(*http.Request) *program.Program { return p },
		Record: func(r *tail.Record, _ bool) { recorded = append(recorded, r.Trace) }}
	c.Runtime = jstest.NewWith(t, js.Config{Isolates: 1, Trace: NewTracer(c)}, p).Runtime
	send := func(from *tracing.Context, query string) string {
		r, w := httptest.NewRequest("private", "/private?"+query, nil), httptest.NewRecorder()
		from.SetHeader(r.Header)
		New(c).ServeHTTP(w, r)
		return w.Body.String()
	}
	check := func(what string, got, want any) {
		t.Helper()
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%s: got %v, want %v", what, got, want)
		}
	}
	visitor := &tracing.Context{TraceID: [16]byte{1}, SpanID: [8]byte{1}, State: "a=1, b=2"}
	to := "to=" + server.URL
	check("without a tracer", send(visitor, to), visitor.Traceparent()+visitor.State)
	check("an invalid header", send(new(tracing.Context), to), "")
	check("the records", recorded, []string{visitor.ID(), visitor.ID(), "", ""})
	check("lines with the trace", strings.Count(log.String(), "trace_id="+visitor.ID()), 1)
	check("the code's own header", send(visitor, to+"&own=signed"), "signed")

	spans := make(recorder, 10)
	tracing.Install(spans)
	defer tracing.Install(nil)
	take := func(hidden string, want ...string) (all []*tracing.Span) {
		t.Helper()
		var names []string
		for len(spans) > 0 {
			s := <-spans
			all, names = append(all, s), append(names, strings.TrimSpace(s.Name+" "+s.Failure))
			check("a span has "+hidden, strings.Contains(fmt.Sprint(*s), hidden), false)
		}
		if !slices.Equal(names, want) {
			t.Fatalf("got the spans %q, want %q", names, want)
		}
		return all
	}
	sent := send(visitor, to)
	all := take("private", "GET", "PUT test", "HTTP test")
	check("the outgoing header", sent, all[0].Traceparent()+visitor.State)
	for i, parent := range []*tracing.Context{&all[1].Context, &all[2].Context, visitor} {
		check("the parent of "+all[i].Name, all[i].Parent, parent)
	}
	send(nil, "to=HOOK")
	take("127.0.0.1", "GET", "PUT test", "HTTP test")
	send(nil, "")
	take("private", "PUT test exception", "HTTP test exception")

	batch := &program.Event{Handler: program.Queue}
	other := &tracing.Context{TraceID: [16]byte{2}, SpanID: [8]byte{1}}
	for _, sender := range []*tracing.Context{visitor, other, visitor} {
		m := program.Message{Type: "text", Text: "private", Trace: sender.Encode()}
		batch.Messages = append(batch.Messages, program.Delivery{Message: m})
	}
	_, err := c.Runtime.Event(t.Context(), p, batch)
	check("the batch", err, nil)
	all = take("private", "test.queue", "test.queue", "test.queue")
	for i, parent := range []*tracing.Context{nil, visitor, other} {
		check("the parent of a batch", all[i].Parent, parent)
		check("it names the batch", strings.Contains(fmt.Sprint(all[i].Attrs), all[0].ID()), i > 0)
	}
}
