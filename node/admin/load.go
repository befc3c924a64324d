package admin

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/store/replica/pulse"
)

// Queues is what waits on a node: for its object, for a CPU, or for its class's turn.
type Queues struct {
	Mailboxes host.MailboxStats
	CPU       host.CPUStats
	Backlogs  []host.Backlog
}

func (q Queues) addTo(out *ops.Checkup) {
	for _, o := range q.Mailboxes.Crowded {
		out.Crowded = append(out.Crowded, ops.Crowded{Object: o.Object.String(), Method: o.Method,
			Cost: o.Cost, Calls: o.Calls, Messages: o.Messages, Delay: o.Delay, Refused: o.Refused})
	}
	out.CPU = ops.CPUQueue{Waiting: q.CPU.Waiting, Delay: q.CPU.Delay, Refused: q.CPU.Recent,
		Method: q.CPU.Class}
	if q.CPU.Method != "" {
		out.CPU.Method += "." + q.CPU.Method
	}
	for _, b := range q.Backlogs {
		x := ops.Backlog{Class: b.Class, Kind: b.Kind, Late: b.Late, Object: b.Object.String(),
			Waiting: b.Waiting, Running: b.Running, Limit: b.Limit}
		if !b.To.IsZero() {
			x.To = b.To.String()
		}
		out.Backlogs = append(out.Backlogs, x)
	}
}

var (
	callsShed = prometheus.NewDesc("ringfence_calls_shed_total",
		"Calls shed under load. The reason is full (mailbox limit), late (could not finish in "+
			"time), expired (timed out behind one event) or cpu.", []string{"reason"}, nil)
	queueEvents = prometheus.NewDesc("ringfence_queue_events",
		"Waiting events. The queue is mailbox or cpu.", []string{"queue"}, nil)
	queueDelay = prometheus.NewDesc("ringfence_queue_delay_seconds",
		"Longest current wait in a queue; mailboxes count only calls.", []string{"queue"}, nil)
	workLate = prometheus.NewDesc("ringfence_work_late_seconds",
		"Longest wait of runnable work; absent without a backlog. The kind is due (alarms, "+
			"schedules, flows, expiries), message (by the sender's class) or step "+
			"(flow.ConcurrentSteps, and queued workflow runs).",
		[]string{"class", "kind"}, nil)
)

var queueFigures = []figure[Queues]{
	counter("messages_postponed_total",
		"Message deliveries deferred by busy local receivers; these are not failures.",
		func(q *Queues) float64 { return float64(q.Mailboxes.Busy) }),
}

var vitalFigures = []figure[pulse.Vitals]{
	gauge("node_slow", "1 while this node gives up its shards because its links or disk are slow.",
		func(v *pulse.Vitals) float64 { return bit(v.State&slowStates != 0) }),
	gauge("node_clock_wrong", "1 while this node gives up its shards because of its clock.",
		func(v *pulse.Vitals) float64 { return bit(v.State&pulse.WrongClock != 0) }),
	gauge("node_cut_off", "1 while this node gives up its shards because of a broken link.",
		func(v *pulse.Vitals) float64 { return bit(v.State&pulse.CutOff != 0) }),
	gauge("node_lacks_engine", "1 while this node gives up its shards because it lacks Node.js.",
		func(v *pulse.Vitals) float64 { return bit(v.State&pulse.LacksEngine != 0) }),
	gauge("node_round_trip_seconds", "Round-trip time to reach half of the nodes; 0 if unknown.",
		func(v *pulse.Vitals) float64 { return v.Trip.Seconds() }),
}

// loadCollector serves the metrics of overload and slowness.
type loadCollector struct{ cfg *Config }

// Describe implements prometheus.Collector.
func (loadCollector) Describe(to chan<- *prometheus.Desc) {
	to <- callsShed
	to <- queueEvents
	to <- queueDelay
	to <- workLate
	describe(to, queueFigures)
	describe(to, vitalFigures)
}

// Collect implements prometheus.Collector.
func (c loadCollector) Collect(to chan<- prometheus.Metric) {
	if c.cfg.Queues != nil {
		collectQueues(to, c.cfg.Queues())
	}
	if taker, ok := c.cfg.Groups().(pulseTaker); ok {
		if all := taker.Vitals(); len(all) > 0 {
			collect(to, vitalFigures, all[0])
		}
	}
}

func collectQueues(to chan<- prometheus.Metric, q Queues) {
	collect(to, queueFigures, q)
	for reason, n := range map[string]uint64{"full": q.Mailboxes.Full, "late": q.Mailboxes.Early,
		"expired": q.Mailboxes.Expired, "cpu": q.CPU.Refused} {
		to <- prometheus.MustNewConstMetric(callsShed, prometheus.CounterValue, float64(n), reason)
	}
	set := func(d *prometheus.Desc, v float64, labels ...string) {
		to <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	set(queueEvents, float64(q.Mailboxes.Waiting), "mailbox")
	set(queueEvents, float64(q.CPU.Waiting), "cpu")
	set(queueDelay, q.Mailboxes.Delay.Seconds(), "mailbox")
	set(queueDelay, q.CPU.Delay.Seconds(), "cpu")
	for _, b := range q.Backlogs {
		set(workLate, b.Late.Seconds(), b.Class, b.Kind)
	}
}
