package admin

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfence/ringfence/node/ops"
)

var (
	workersQueueMessages = prometheus.NewDesc("ringfence_workers_queue_messages",
		"Messages in a queue that this node owns.", []string{"queue"}, nil)
	workersQueueLate = prometheus.NewDesc("ringfence_workers_queue_late_seconds",
		"How long the next message of a queue has been due.", []string{"queue"}, nil)
)

var workersTriggerFigures = []figure[ops.WorkersTriggers]{
	counter("workers_queue_dropped_total", "Messages that were deleted after their last retry.",
		func(t *ops.WorkersTriggers) float64 { return float64(t.Dropped) }),
	counter("workers_queue_dead_letters_total", "Messages that were moved to a dead-letter queue.",
		func(t *ops.WorkersTriggers) float64 { return float64(t.DeadLetters) }),
	gauge("workers_crons_failing", "Cron triggers whose last run has failed.",
		func(t *ops.WorkersTriggers) float64 { return float64(len(t.FailingCrons)) }),
}

func describeWorkersTriggers(to chan<- *prometheus.Desc) {
	describe(to, workersTriggerFigures)
	to <- workersQueueMessages
	to <- workersQueueLate
}

func collectWorkersTriggers(to chan<- prometheus.Metric, t ops.WorkersTriggers) {
	collect(to, workersTriggerFigures, t)
	for _, q := range t.Queues {
		to <- prometheus.MustNewConstMetric(workersQueueMessages, prometheus.GaugeValue,
			float64(q.Messages), q.Name)
		to <- prometheus.MustNewConstMetric(workersQueueLate, prometheus.GaugeValue, q.LateSeconds,
			q.Name)
	}
}
