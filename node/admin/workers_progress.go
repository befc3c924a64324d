package admin

import (
	"maps"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/node/ops"
)

var (
	workersOlderObjects = prometheus.NewDesc("ringfence_workers_older_objects",
		"Objects still running code that a deployment replaced.", []string{"worker"}, nil)
	workersInstancesCut = prometheus.NewDesc("ringfence_workers_instances_cut_total",
		"Object instances that ended with unfinished work. The remedy is the setting that avoids "+
			"this: code_update_strategy, max_delay, drain-timeout, workers-budget or none. A "+
			"stopping node may exit before it is scraped, so also watch its log.",
		[]string{"worker", "remedy"}, nil)
)

func describeWorkersProgress(to chan<- *prometheus.Desc) {
	to <- workersOlderObjects
	to <- workersInstancesCut
}

func collectWorkersProgress(to chan<- prometheus.Metric, all map[string]ops.WorkerProgress) {
	for worker, p := range all {
		to <- prometheus.MustNewConstMetric(workersOlderObjects, prometheus.GaugeValue,
			float64(p.Older), worker)
		// Each series begins at 0. Otherwise increase() would miss the first loss.
		counts := map[string]uint64{string(program.RemedyStrategy): 0,
			string(program.RemedyDelay): 0, string(program.RemedyDrain): 0,
			string(program.RemedyBudget): 0, string(program.RemedyNone): 0}
		maps.Copy(counts, p.CutOff)
		for remedy, n := range counts {
			to <- prometheus.MustNewConstMetric(workersInstancesCut, prometheus.CounterValue,
				float64(n), worker, remedy)
		}
	}
}
