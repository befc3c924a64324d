package admin

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfence/ringfence/node/health"
)

// healthCollector turns what doctor would say into metrics of the whole cluster.
type healthCollector func(context.Context) *health.Facts

var problems = prometheus.NewDesc("ringfence_problems",
	"Findings of the command doctor, by cause, as this node sees the cluster.",
	[]string{"cause"}, nil)

// unmeteredNotes have no series in ringfence_problems. The alert rules of 0.2.0 fire for every
// cause that they do not know, so a newer note would page the operators who update.
var unmeteredNotes = map[string]bool{"workers-exposed": true, "held-objects": true,
	"backup-ambiguous": true, "automatic-sync": true,
	"backup-beside": true, "step-limit": true, "workers-unsupported": true,
	"workers-queue-paused": true, "workers-heavy": true, "workers-v8": true,
	"rebuilt": true, "scrub-late": true, "downgrade": true, "workers-maintenance": true}

var healthFigures = []figure[health.Facts]{
	gauge("members_silent", "Members of the ring that do not answer this node.",
		func(f *health.Facts) float64 { return float64(len(f.Silent())) }),
	gauge("tolerates", "How many more nodes may fail, whichever they are, before a shard stops.",
		func(f *health.Facts) float64 { return float64(f.Status.Tolerates) }),
	gauge("tolerates_zones", "How many zones may fail, whichever they are, before a shard stops.",
		func(f *health.Facts) float64 { return float64(f.Status.ToleratesZones) }),
	gauge("clock_offset_seconds", "How far the fastest clock of a member is ahead of the slowest.",
		func(f *health.Facts) float64 { return f.ClockOffset().Seconds() }),
	gauge("alarms_dropped_recently", "Objects that doctor names because their alarm was dropped.",
		func(f *health.Facts) (n float64) {
			for _, c := range f.Checkups {
				n += float64(len(c.DroppedAlarms))
			}
			return n
		}),
	gauge("objects_held", "Objects that import --hold or rewind --as has held until resume.",
		func(f *health.Facts) float64 {
			if f.Status.Held == nil {
				return 0
			}
			return float64(f.Status.Held.Objects)
		}),
	gauge("work_failing",
		"Schedules, messages, autostarts and flows that have been failing for 10 minutes, "+
			"and stuck runs.",
		func(f *health.Facts) float64 { return float64(f.FailingWork()) }),
}

// Describe implements prometheus.Collector.
func (healthCollector) Describe(to chan<- *prometheus.Desc) {
	to <- problems
	describe(to, healthFigures)
}

// Collect implements prometheus.Collector.
func (facts healthCollector) Collect(to chan<- prometheus.Metric) {
	f := facts(context.Background())
	found := map[string]float64{}
	for _, x := range health.Diagnose(f).Findings {
		found[x.Cause]++
	}
	for _, cause := range health.Causes() {
		if unmeteredNotes[cause] {
			continue
		}
		to <- prometheus.MustNewConstMetric(problems, prometheus.GaugeValue, found[cause], cause)
	}
	if f.Unchecked == "" { // a zero would claim something that the node does not know
		collect(to, healthFigures, *f)
	}
}
