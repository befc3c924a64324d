//go:build slow

package otel_test

import (
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
)

const (
	workflowConfig = `{"name": "shop", "main": "index.js",
  "workflows": [{"binding": "ORDER", "name": "order", "class_name": "Order"}]}`
	// The long sleep ends the first pass.
	workflowCode = `import { WorkflowEntrypoint } from "cloudflare:workers"
export class Order extends WorkflowEntrypoint {
  async run({ payload }, step) {
    const ask = async () => { if (!(await fetch(payload)).ok) throw new Error("secret") }
    await step.do("charge", { retries: { limit: 1, delay: 1 } }, ask)
    await step.sleep("pack", 5500)
    await step.do("ship", ask)
  }
}
export default { async fetch(request, env) {
  await env.ORDER.create({ id: "secret", params: await request.text() })
  return new Response("bought")
} }`
)

func TestRunOfAWorkflowStaysInTheTraceOfItsRequest(t *testing.T) {
	var collector sink
	configure(t, serve(t, &collector), "EXPORTER_OTLP_PROTOCOL=http/json")
	parents, calls := make(chan string, 10), new(atomic.Int32)
	s := startWorker(t, 1, workflowConfig, workflowCode)
	s.buy(t, serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		parents <- r.Header.Get("traceparent")
		if calls.Add(1) == 1 {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})))
	waitFor(t, "the end of the run", func() bool {
		return hasMetric(s.All[0].Addrs, `runs_ended_total{class="Workflow_order",end="done"} 1`)
	})
	s.stopGateway() // each process sends its spans before it ends
	check(t, s.Stop(t.Context()))

	spans, raw := collector.read()
	for _, s := range spans {
		if s.TraceID == traceID && findPath(spans, s.SpanID) == nil {
			t.Errorf("%s is not connected to the request", s.Name)
		}
	}
	for _, step := range []string{"charge", "charge", "ship"} {
		parent := <-parents
		id := strings.TrimSuffix(strings.TrimPrefix(parent, "00-"+traceID+"-"), "-01")
		path := strings.Join(findPath(spans, id), " > ")
		want := "^POST shop > Workflow_order.Create > .*Workflow_order." + step + " > GET$"
		t.Log(path)
		if !regexp.MustCompile(want).MatchString(path) {
			t.Errorf("the supplier got %q, with the path %q; want %s", parent, path, want)
		}
	}
	if before, _, found := strings.Cut(raw, "secret"); found {
		t.Errorf("a span has an ID, path or error, after %s", before[max(0, len(before)-300):])
	}
}
