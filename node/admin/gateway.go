package admin

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"runtime"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfence/ringfence/node/admin/internal/httpport"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/transport/client"
	"github.com/ringfence/ringfence/transport/client/inner"
	"github.com/ringfence/ringfence/transport/secure"
)

// Gateway serves the probes and metrics of a process that has the web port, and is no node.
type Gateway struct {
	Version      string
	Client       func() *client.Client // nil until a node has answered
	Certificates func() []secure.State
	TLS          *tls.Config // nil: the port speaks HTTP
	Web          *WebMetrics
	Workers      *deploy.Follower // nil without --workers
	Draining     <-chan struct{}  // closed when the gateway begins to stop
	Unready      <-chan struct{}  // closed if it is about to; may be nil
	Logger       *slog.Logger

	surveys surveys[reach]
	owners  ownerWatch
}

// Serve serves /healthz, /readyz and /metrics on ln until ctx ends; then it closes ln.
func (g *Gateway) Serve(ctx context.Context, ln net.Listener) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	watching, stop := context.WithCancel(ctx)
	defer stop()
	wg.Go(func() { g.watchOwners(watching) })

	port := httpport.Config{
		TLS:    g.TLS,
		Logger: g.Logger,
		Metrics: registry(g.Certificates, g.Web, gatewayCollector{g},
			workersCollector(g.Workers.Status), trafficCollector(g.Workers.Totals)),
		// A restart would not help a gateway that waits for its cluster.
		Healthy: func(context.Context) (string, error) { return "ok", nil },
		Ready:   g.ready,
		Serving: g.owners.check,
	}
	return port.Serve(ctx, ln)
}

// reach says how many members of the ring accept a new connection.
type reach struct {
	reached, members int
	unready          error // why no calls should be sent to the gateway
}

func (g *Gateway) reach(ctx context.Context) reach {
	r, ok := g.surveys.get(ctx, g.survey)
	if !ok {
		r.unready = errors.New("the gateway is stuck or overloaded")
	}
	select {
	case <-g.Draining:
		r.unready = errors.New("the gateway is stopping")
	case <-g.Unready:
		r.unready = errors.New("the gateway is about to stop")
	default:
	}
	return r
}

func (g *Gateway) survey() (r reach) {
	cl := g.Client()
	if cl == nil {
		return reach{unready: errors.New("no node of the cluster answers yet")}
	}
	ctx, cancel := context.WithTimeout(context.Background(), surveyTime)
	defer cancel()
	var err error
	// With less than half of the members, most shards have no owner that the gateway reaches.
	r.reached, r.members, err = inner.Of(cl).Reach(ctx)
	if r.reached == 0 || 2*r.reached < r.members {
		r.unready = fmt.Errorf("only %d of %d nodes accept a new connection: %w", r.reached,
			r.members, err)
	}
	return r
}

func (g *Gateway) ready(ctx context.Context) (string, error) {
	r, trouble := g.reach(ctx), certificates(g.Certificates).trouble()
	if r.unready != nil {
		return "", errors.New(strings.Join(append(trouble, r.unready.Error()), "; "))
	}
	if r.reached < r.members {
		trouble = append(trouble, fmt.Sprintf("only %d of %d nodes answer", r.reached, r.members))
	}
	if len(trouble) > 0 {
		return "ready, but " + strings.Join(trouble, "; "), nil
	}
	return "ready", nil
}

type gatewayCollector struct{ g *Gateway }

var gatewayFigures = []figure[reach]{
	gauge("gateway_ready", "1 while the gateway's /readyz returns 200.",
		func(r *reach) float64 { return bit(r.unready == nil) }),
	gauge("gateway_members", "Nodes in the newest ring that the gateway knows.",
		func(r *reach) float64 { return float64(r.members) }),
	gauge("gateway_members_reached", "Nodes accepting new connections from the gateway.",
		func(r *reach) float64 { return float64(r.reached) }),
}

// Describe implements prometheus.Collector.
func (gatewayCollector) Describe(to chan<- *prometheus.Desc) {
	to <- buildInfo
	describe(to, gatewayFigures)
}

// Collect implements prometheus.Collector.
func (c gatewayCollector) Collect(to chan<- prometheus.Metric) {
	to <- prometheus.MustNewConstMetric(buildInfo, prometheus.GaugeValue, 1, c.g.Version,
		runtime.Version())
	collect(to, gatewayFigures, c.g.reach(context.Background()))
}
