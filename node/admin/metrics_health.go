package admin

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfence/ringfence/node/health"
)

// healthCollector turns what doctor would say into metrics of the whole cluster.
type healthCollector func(context.Context) *health.Facts

var problems = prometheus.NewDesc("ringfence_problems",
	"Findings of doctor by cause, as this node sees the cluster; 0 if none. The only notes "+
		"included are zones and unencrypted.",
	[]string{"cause"}, nil)

// unmeteredNotes have no series in ringfence_problems. An installed alert rule may fire for every
// cause that it does not list, so a new note would page the operators who update.
var unmeteredNotes = map[string]bool{"workers-exposed": true, "held-objects": true,
	"backup-ambiguous": true, "automatic-sync": true,
	"backup-beside": true, "step-limit": true, "workers-unsupported": true,
	"workers-queue-paused": true, "workers-heavy": true, "workers-v8": true,
	"rebuilt": true, "scrub-late": true, "workers-maintenance": true,
	"workers-new-failures": true, "workers-email-bouncing": true, "no-backup": true}

var healthFigures = []figure[health.Facts]{
	gauge("members_silent", "Members that do not respond to this node.",
		func(f *health.Facts) float64 { return float64(len(f.Silent())) }),
	gauge("tolerates", "How many more arbitrary nodes can fail without stopping a shard.",
		func(f *health.Facts) float64 { return float64(f.Status.Tolerates) }),
	gauge("tolerates_zones",
		"How many more arbitrary zones can fail without stopping a shard; 0 without zones.",
		func(f *health.Facts) float64 { return float64(f.Status.ToleratesZones) }),
	gauge("clock_offset_seconds", "Largest clock skew between members, including network delay.",
		func(f *health.Facts) float64 { return f.ClockOffset().Seconds() }),
	gauge("alarms_dropped_recently", "Failed alarms that are set aside, until they are run, set "+
		"again or dropped.",
		func(f *health.Facts) (n float64) {
			for _, c := range f.Checkups {
				n += float64(len(c.DroppedAlarms))
				for _, class := range c.FailedAlarms {
					n += float64(class.Count)
				}
			}
			return n
		}),
	gauge("objects_held",
		"Objects held individually until resume, as by import --hold or rewind --as. A held "+
			"restore is the cause held instead.",
		func(f *health.Facts) float64 {
			if f.Status.Held == nil {
				return 0
			}
			return float64(f.Status.Held.Objects)
		}),
	gauge("work_failing",
		"Schedules, messages, autostarts and flows failing for 10 minutes, stuck runs, and "+
			"failing constructors.",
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
