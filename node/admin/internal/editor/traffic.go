package editor

import (
	"context"
	"time"

	"github.com/ringfence/ringfence/actor/workers/traffic"
	"github.com/ringfence/ringfence/node/deploy"
)

// Traffic has the recent events of all nodes and gateways.
type Traffic struct {
	Rows      []TrafficRow `json:"rows"`
	Uncounted []string     `json:"uncounted"` // see deploy.Traffic
}

// TrafficRow has the events of one kind that one version has handled.
type TrafficRow struct {
	Worker  string `json:"worker"`
	Version string `json:"version"`
	Kind    string `json:"kind"`
	Figures
}

// Figures describe some events.
type Figures struct {
	Requests uint64  `json:"requests"`
	Errors   uint64  `json:"errors"`
	Mean     float64 `json:"mean_ms"`
	// P50 and P99 are upper bounds of the latency. null: above the highest bucket.
	P50 *float64 `json:"p50_ms"`
	P99 *float64 `json:"p99_ms"`
}

// Traffic returns the requests, errors and latency of each version.
func (e *Editor) Traffic(ctx context.Context) (*Traffic, error) {
	sum, err := deploy.ReadTraffic(ctx, e.cluster)
	if err != nil {
		return nil, err
	}
	t := &Traffic{[]TrafficRow{}, append([]string{}, sum.Uncounted...)}
	for _, r := range sum.Rows {
		t.Rows = append(t.Rows, TrafficRow{r.Worker, r.Version, r.Kind, newFigures(&r.Counts)})
	}
	return t, nil
}

func newFigures(c *traffic.Counts) Figures {
	// A stream can fail after its request has left the window.
	return Figures{max(c.Events, c.Errors), c.Errors, 1000 * c.Seconds / float64(max(c.Events, 1)),
		quantileMs(c, .5), quantileMs(c, .99)}
}

func quantileMs(c *traffic.Counts, q float64) *float64 {
	if bound, ok := c.Quantile(q); ok {
		return new(float64(bound) / float64(time.Millisecond))
	}
	return nil
}
