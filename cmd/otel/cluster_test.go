//go:build slow

package otel_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
	"github.com/ringfence/ringfence/cmd"
	"github.com/ringfence/ringfence/cmd/internal/e2e/pagetest"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	_ "github.com/ringfence/ringfence/cmd/workers"
	"github.com/ringfence/ringfence/ring/util/slowtest"
)

// The test binary, started with this variable, is the shop's program.
const asProgram = "RINGFENCE_TEST_AS_PROGRAM"

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		cmd.Main(actor.Define("Till", newTill), flow.Define("Checkout", 1, checkOut))
	}
	os.Exit(m.Run())
}

const (
	patience   = time.Minute
	shopConfig = `{"name": "shop", "main": "index.js", "durable_objects": {"bindings": [
  {"name": "CART", "class_name": "Cart"}, {"name": "TILL", "class_name": "Till"}]}}`
	shopCode = `import { DurableObject } from "cloudflare:workers"
export class Cart extends DurableObject {
  async buy(url) {
    await this.ctx.storage.put("secret", url)
    await this.env.TILL.getByName("secret").Ring(url)
  }
  async ship(url) { await fetch(url) }
}
export default { async fetch(request, env) {
  await env.CART.getByName("secret").buy(await request.text())
  return new Response("bought")
} }`
)

type till struct{ s *actor.State }

func newTill(_ context.Context, s *actor.State) (*till, error) { return &till{s}, nil }

func (t *till) Ring(ctx context.Context, url string) error {
	return t.s.Send(ctx, actor.ID{Class: "Checkout", Key: "secret"}, "Start", url)
}

func checkOut(f *flow.Flow, url string) error {
	err := f.Do("charge", func(ctx context.Context) error {
		_, err := send("POST", url, actor.Traceparent(ctx), "")
		return err
	})
	if err != nil {
		return err
	}
	return f.Call("ship", actor.ID{Class: "Cart", Key: "secret"}, "ship", url, nil)
}

func send(method, url, parent, body string) (string, error) {
	q, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	q.Header.Set("traceparent", parent)
	r, err := (&http.Client{Timeout: patience}).Do(q)
	if err != nil {
		return "", err
	}
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	return string(b), err
}

func waitFor(t *testing.T, what string, done func() bool) {
	t.Helper()
	for limit := time.After(patience); !done(); {
		select {
		case <-time.After(20 * time.Millisecond):
		case <-limit:
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}

// startProcess returns a function that ends the process gracefully.
func startProcess(t *testing.T, c *exec.Cmd) (stop func()) {
	c.Stderr = t.Output()
	p, err := local.StartProcess(c, nil, nil)
	check(t, err)
	t.Cleanup(func() { p.WaitOrKill(t.Context()) })
	return func() {
		check(t, c.Process.Signal(os.Interrupt))
		<-p.Done
		check(t, p.Err)
	}
}

// shop is a cluster and a gateway that run the Worker.
type shop struct {
	*local.Cluster
	gateway     local.Addrs
	stopGateway func()
}

func startShop(t *testing.T, nodes int) shop { return startWorker(t, nodes, shopConfig, shopCode) }

func startWorker(t *testing.T, nodes int, config, code string) (s shop) {
	t.Setenv(asProgram, "1")
	exe, err := os.Executable()
	check(t, err)
	s.Cluster, err = local.Start(local.Options{Nodes: nodes, Dir: t.TempDir(), Level: "error",
		Log: t.Output(), Flags: []string{"--workers", "--timing", "slow", "--shards", "6",
			"--fetch-allow=127.0.0.1"}})
	check(t, err)
	t.Cleanup(func() { check(t, s.Kill()) })
	_, err = s.WaitServing(t.Context())
	check(t, err)
	deploy := local.Command(exe, "deploy", "--server", s.Servers()[0])
	deploy.Dir = t.TempDir()
	check(t, os.WriteFile(filepath.Join(deploy.Dir, "wrangler.json"), []byte(config), 0o644))
	check(t, os.WriteFile(filepath.Join(deploy.Dir, "index.js"), []byte(code), 0o644))
	if out, err := deploy.CombinedOutput(); err != nil {
		t.Fatalf("deploy: %v\n%s", err, out)
	}
	free, err := local.FreeAddrs(1)
	check(t, err)
	s.gateway = free[0]
	s.stopGateway = startProcess(t, local.Command(exe, "gateway", "--workers",
		"--fetch-allow=127.0.0.1", "--server", s.Servers()[0],
		"--web", s.gateway.Listen, "--http", s.gateway.HTTP))
	waitFor(t, "the gateway", func() bool { return hasMetric(s.gateway, "gateway_ready 1") })
	return s
}

func hasMetric(at local.Addrs, line string) bool {
	metrics, _ := send("GET", "http://"+at.HTTP+"/metrics", "", "") // empty until the port is open
	return strings.Contains(metrics, "\nringfence_"+line)
}

func (s shop) buy(t *testing.T, supplier string) {
	t.Helper()
	got, err := send("POST", "http://"+s.gateway.Listen+"/secret?secret", traceparent,
		supplier+"/secret?secret")
	if got != "bought" {
		t.Fatalf("got %q, %v", got, err)
	}
}

// findPath returns the names of the spans from the caller down to id, or nil if one is missing.
func findPath(spans []span, id string) (names []string) {
	for id != callerID {
		i := slices.IndexFunc(spans, func(s span) bool {
			return s.SpanID == id && s.TraceID == traceID
		})
		if i < 0 {
			return nil
		}
		names, id = slices.Insert(names, 0, spans[i].Name), spans[i].ParentSpanID
	}
	return names
}

// checkPurchase follows one request to the two requests that reach the supplier.
func checkPurchase(t *testing.T, collector *sink) {
	parents := make(chan string, 10)
	s := startShop(t, 3)
	s.buy(t, serve(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		parents <- r.Header.Get("traceparent")
	})))
	waitFor(t, "the supplier's requests", func() bool { return len(parents) >= 2 })
	s.stopGateway() // each process sends its spans before it ends
	check(t, s.Stop(t.Context()))

	spans, raw := collector.read()
	var paths []string
	for _, s := range spans {
		path := findPath(spans, s.SpanID)
		if path != nil {
			paths = append(paths, strings.Join(path, " > "))
		} else if s.TraceID == traceID {
			t.Errorf("%s is not connected to the request", s.Name)
		}
	}
	slices.Sort(paths)
	t.Logf("%d of %d spans:\n%s", len(paths), len(spans), strings.Join(paths, "\n"))
	const ring = "POST shop > Cart.buy > Till.Ring > "
	for _, phase := range []string{"queue", "run", "disk"} {
		if !slices.Contains(paths, ring+phase) {
			t.Errorf("%s is missing", ring+phase)
		}
	}
	for _, end := range []string{"Checkout.charge", "Cart.ship > GET"} {
		parent := <-parents
		id := strings.TrimSuffix(strings.TrimPrefix(parent, "00-"+traceID+"-"), "-01")
		path := strings.Join(findPath(spans, id), " > ")
		if !strings.HasPrefix(path, ring+"Checkout.Start") || !strings.HasSuffix(path, end) {
			t.Errorf("the supplier got %q, with the path %q; want one to %s", parent, path, end)
		}
	}
	if before, _, found := strings.Cut(raw, "secret"); found {
		t.Errorf("a span has a key, path or argument, after %s", before[max(0, len(before)-300):])
	}
}

func TestRequestMakesOneConnectedTrace(t *testing.T) {
	var collector sink
	configure(t, serve(t, &collector), "EXPORTER_OTLP_PROTOCOL=http/json")
	checkPurchase(t, &collector)
}

// Without a queue, the Collector responds only when the sink has the spans.
const collectorConfig = `
receivers: {otlp: {protocols: {grpc: {endpoint: %q}, http: {endpoint: %q}}}}
exporters:
  otlp_http: {endpoint: %q, encoding: json, compression: none, sending_queue: {enabled: false}}
service: {pipelines: {traces: {receivers: [otlp], exporters: [otlp_http]}}}`

func TestRealCollectorReceivesTheTrace(t *testing.T) {
	slowtest.Step(t, "traces")
	exe := os.Getenv("RINGFENCE_TEST_COLLECTOR")
	if exe == "" {
		t.Skip("needs an OpenTelemetry Collector: .ci/run traces")
	}
	for _, protocol := range []string{"http/protobuf", "grpc"} {
		t.Run(protocol, func(t *testing.T) {
			var collector sink
			free, err := local.FreeAddrs(1)
			check(t, err)
			addrs := map[string]string{"grpc": free[0].Listen, "http/protobuf": free[0].HTTP}
			t.Setenv("PIPELINE",
				fmt.Sprintf(collectorConfig, free[0].Listen, free[0].HTTP, serve(t, &collector)))
			startProcess(t, local.Command(exe, "--config", "env:PIPELINE"))
			waitFor(t, "the Collector", func() bool {
				_, err := send("GET", "http://"+free[0].HTTP, "", "")
				return err == nil
			})
			configure(t, "http://"+addrs[protocol], "EXPORTER_OTLP_PROTOCOL="+protocol)
			checkPurchase(t, &collector)
		})
	}
}

// An export lasts an hour here, so a call or a shutdown that waited for one would fail the test.
func TestHangingCollectorBlocksNoCallOrShutdown(t *testing.T) {
	hang := func(http.ResponseWriter, *http.Request) { <-t.Context().Done() }
	configure(t, serve(t, http.HandlerFunc(hang)),
		"BSP_MAX_QUEUE_SIZE=8 BSP_EXPORT_TIMEOUT=3600000 EXPORTER_OTLP_TIMEOUT=3600000")
	s, supplier := startShop(t, 1), serve(t, http.NotFoundHandler())
	for range 100 {
		s.buy(t, supplier)
	}
	for _, at := range []local.Addrs{s.gateway, s.All[0].Addrs} {
		if !hasMetric(at, "spans_sent_total 0") || hasMetric(at, "spans_dropped_total 0") {
			t.Errorf("the metrics at %s do not show the loss", at.HTTP)
		}
	}
	s.stopGateway()
	check(t, s.Stop(t.Context()))
}

func TestManualFollowsATraceWithoutACollector(t *testing.T) {
	page, err := os.ReadFile("../docs/monitoring.md")
	check(t, err)
	configure(t, "", "")
	t.Setenv("RINGFENCE_SERVER", startShop(t, 1).Servers()[0])
	var commands []*exec.Cmd
	for line := range strings.Lines(strings.TrimSpace(pagetest.FindPart(t, string(page), "follow"))) {
		commands = append(commands, local.Command(os.Args[0], strings.Fields(line)[1:]...))
	}
	events, notes := make(chan string, 100), make(chan string, 100)
	tail, err := local.StartProcess(commands[0], func(line string) { events <- line },
		func(line string) { notes <- line })
	check(t, err)
	t.Cleanup(func() { tail.WaitOrKill(t.Context()) })
	waitFor(t, "tail to follow the node", func() bool { return len(notes) > 0 })
	check(t, local.Command(os.Args[0], "call", "Counter/other", "Get").Run())
	check(t, commands[1].Run())
	waitFor(t, "an event", func() bool { return len(events) > 0 })
	if got := <-events; !strings.Contains(got, "trace_id="+traceID) {
		t.Errorf("tail printed %q", got)
	}
}
