package admin

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/actor/workers/binding"
)

var (
	runsStarted = prometheus.NewDesc("ringfence_runs_started_total",
		"Flow and workflow runs started on this node.", []string{"class"}, nil)
	runsEnded = prometheus.NewDesc("ringfence_runs_ended_total",
		"Flow and workflow runs ended on this node. The end is done, failed, or canceled "+
			"(terminated, or failed after a Cancel).",
		[]string{"class", "end"}, nil)
)

// collectRunCounts also sends zeros, or an alert on an increase would miss the first failure.
func (a *Admin) collectRunCounts(to chan<- prometheus.Metric, h *host.Host) {
	send := func(d *prometheus.Desc, n uint64, labels ...string) {
		to <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(n), labels...)
	}
	all := h.CountRuns()
	delete(all, binding.ClassWorkflow) // the sum of all workflows
	for _, w := range a.objects.ListWorkflows() {
		all[w.Class] = host.RunCounts{}
	}
	if s := a.workersStatus(); s != nil {
		for class, c := range s.Triggers.Runs {
			all[class] = host.RunCounts(c)
		}
	}
	for class, c := range all {
		send(runsStarted, c.Started, class)
		send(runsEnded, c.Done, class, "done")
		send(runsEnded, c.Failed, class, "failed")
		send(runsEnded, c.Canceled, class, "canceled")
	}
}
