package admin

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfence/ringfence/actor/workers/traffic"
	"github.com/ringfence/ringfence/node/deploy"
)

var (
	trafficLabels   = []string{"worker", "version", "kind"}
	workersRequests = prometheus.NewDesc("ringfence_workers_requests_total",
		"Completed events. The kind is request, call, alarm, socket, email, scheduled, queue, "+
			"workflow or constructor.", trafficLabels, nil)
	workersErrors = prometheus.NewDesc("ringfence_workers_errors_total",
		"Events that failed, or returned a status of 500 or more. Client disconnects do not count.",
		trafficLabels, nil)
	workersLatency = prometheus.NewDesc("ringfence_workers_request_seconds",
		"Event latency; for requests, until the response headers. Exclude the kind workflow, "+
			"whose passes include their steps.", trafficLabels, nil)
)

// trafficSource is a Workers that counts events by version.
type trafficSource interface{ Totals() []traffic.Row }

var _ trafficSource = (*deploy.Service)(nil)

func (a *Admin) workersTraffic() []traffic.Row {
	if s, ok := a.cfg.Workers.(trafficSource); ok {
		return s.Totals()
	}
	return nil
}

// trafficCollector serves the metrics by version of a node or gateway.
type trafficCollector func() []traffic.Row

// Describe implements prometheus.Collector.
func (trafficCollector) Describe(to chan<- *prometheus.Desc) {
	to <- workersRequests
	to <- workersErrors
	to <- workersLatency
}

// Collect implements prometheus.Collector.
func (totals trafficCollector) Collect(to chan<- prometheus.Metric) {
	const counter = prometheus.CounterValue
	for _, r := range totals() {
		c, labels := r.Counts, []string{r.Worker, r.Version, r.Kind}
		buckets := map[float64]uint64{}
		for bound, n := range c.Cumulative() {
			buckets[bound.Seconds()] = n
		}
		to <- prometheus.MustNewConstMetric(workersRequests, counter, float64(c.Events), labels...)
		to <- prometheus.MustNewConstMetric(workersErrors, counter, float64(c.Errors), labels...)
		to <- prometheus.MustNewConstHistogram(workersLatency, c.Events, c.Seconds, buckets,
			labels...)
	}
}
