package admin

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfence/ringfence/node/admin/internal/objects"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/ops"
)

// Workers stores deployments. *deploy.Service describes the methods.
type Workers interface {
	deploy.Sender
	objects.Workers
	Status() *ops.WorkersStatus
	Unserved() bool
}

// workersCollector has the metrics of a node or gateway with --workers. It returns nil in others.
type workersCollector func() *ops.WorkersStatus

var workersFigures = []figure[ops.WorkersStatus]{
	gauge("workers_deployment", "Number of the running deployment; lower on a lagging process.",
		func(s *ops.WorkersStatus) float64 { return float64(s.Deployment) }),
	gauge("workers_isolates", "Open isolates.",
		func(s *ops.WorkersStatus) float64 { return float64(s.Isolates.Open) }),
	gauge("workers_isolates_apart", "Dedicated isolates for slow or misbehaving code.",
		func(s *ops.WorkersStatus) float64 { return float64(s.Isolates.Apart) }),
	gauge("workers_instances", "Objects and requests in isolates.",
		func(s *ops.WorkersStatus) float64 { return float64(s.Isolates.Instances) }),
	gauge("workers_isolate_largest_bytes", "Memory of the largest isolate.",
		func(s *ops.WorkersStatus) float64 { return float64(s.Isolates.LargestBytes) }),
	counter("workers_instances_evicted_total", "Idle instances evicted to free memory.",
		func(s *ops.WorkersStatus) float64 { return float64(s.Isolates.Evicted) }),
	counter("workers_isolate_wait_seconds_total",
		"Time that callbacks spent waiting for their isolates.",
		func(s *ops.WorkersStatus) float64 { return s.Isolates.WaitSeconds }),
	counter("workers_isolates_broken_total",
		"Isolates terminated, for example at a memory or time limit, resetting their objects.",
		func(s *ops.WorkersStatus) float64 { return float64(s.IsolatesBroken) }),
	gauge("workers_loaded", "Child processes that run code from a Worker loader.",
		func(s *ops.WorkersStatus) float64 { return float64(s.Isolates.Loaded) }),
	counter("workers_loads_total", "Child processes that were given code from a Worker loader.",
		func(s *ops.WorkersStatus) float64 { return float64(s.Isolates.Loads) }),
	counter("workers_loads_failed_total",
		"Loaded Workers that failed to start, exceeded a limit or were killed.",
		func(s *ops.WorkersStatus) float64 { return float64(s.Isolates.LoadsFailed) }),
	counter("workers_loads_refused_total",
		"Calls refused because too many loaded Workers were busy.",
		func(s *ops.WorkersStatus) float64 { return float64(s.Isolates.LoadsRefused) }),
	counter("workers_wait_until_cut_total",
		"Unfinished waitUntil promises that were cut off; a Worker request counts once.",
		func(s *ops.WorkersStatus) float64 { return float64(s.WaitUntilCut) }),
	counter("workers_streams_cut_total", "Responses cut off while streaming to a connected client.",
		func(s *ops.WorkersStatus) float64 { return float64(s.StreamsCut) }),
}

// Describe implements prometheus.Collector.
func (workersCollector) Describe(to chan<- *prometheus.Desc) {
	describe(to, workersFigures)
	describeWorkersMemory(to)
	describe(to, workersEmailFigures)
	describeWorkersTriggers(to)
	describeWorkersProgress(to)
}

// Collect implements prometheus.Collector.
func (status workersCollector) Collect(to chan<- prometheus.Metric) {
	if s := status(); s != nil {
		collect(to, workersFigures, *s)
		collectWorkersMemory(to, s.Memory)
		collect(to, workersEmailFigures, s.Email)
		collectWorkersTriggers(to, s.Triggers)
		collectWorkersProgress(to, s.Progress)
	}
}

func (a *Admin) workersStatus() *ops.WorkersStatus {
	if a.cfg.Workers == nil {
		return nil
	}
	return a.cfg.Workers.Status()
}
