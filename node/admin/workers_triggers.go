package admin

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfence/ringfence/node/ops"
)

// queueGauges has the metrics with the label queue.
var queueGauges = []queueGauge{
	newQueueGauge("messages", "Messages in a queue that this node owns.",
		func(q *ops.QueueStatus) float64 { return float64(q.Messages) }),
	newQueueGauge("late_seconds",
		"How long a queue's next message has been due; 0 while held or paused.",
		func(q *ops.QueueStatus) float64 { return q.LateSeconds }),
	newQueueGauge("bytes", "Size of a queue's backlog, as its limit counts it.",
		func(q *ops.QueueStatus) float64 { return float64(q.Bytes) }),
	newQueueGauge("set_aside", "Set-aside messages in a queue.",
		func(q *ops.QueueStatus) float64 { return float64(q.SetAside) }),
	newQueueGauge("paused", "1 while a queue's delivery is paused.",
		func(q *ops.QueueStatus) float64 {
			if q.Paused {
				return 1
			}
			return 0
		}),
}

type queueGauge struct {
	desc *prometheus.Desc
	read func(*ops.QueueStatus) float64
}

func newQueueGauge(name, help string, read func(*ops.QueueStatus) float64) queueGauge {
	return queueGauge{prometheus.NewDesc("ringfence_workers_queue_"+name, help, []string{"queue"},
		nil), read}
}

var workersTriggerFigures = []figure[ops.WorkersTriggers]{
	counter("workers_queue_dead_letters_total", "Messages that were moved to a dead-letter queue.",
		func(t *ops.WorkersTriggers) float64 { return float64(t.DeadLetters) }),
	gauge("workers_crons_failing", "Cron triggers whose last run failed.",
		func(t *ops.WorkersTriggers) float64 { return float64(len(t.FailingCrons)) }),
}

func describeWorkersTriggers(to chan<- *prometheus.Desc) {
	describe(to, workersTriggerFigures)
	for _, g := range queueGauges {
		to <- g.desc
	}
}

func collectWorkersTriggers(to chan<- prometheus.Metric, t ops.WorkersTriggers) {
	collect(to, workersTriggerFigures, t)
	for _, q := range t.Queues {
		for _, g := range queueGauges {
			to <- prometheus.MustNewConstMetric(g.desc, prometheus.GaugeValue, g.read(&q), q.Name)
		}
	}
}
