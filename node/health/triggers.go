package health

import (
	"fmt"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/ops"
)

// checkQueues returns a check that judges each queue. A finding without a problem is left out.
func checkQueues(judge func(ops.QueueStatus) ops.Finding) func(*Facts) []ops.Finding {
	return func(f *Facts) (all []ops.Finding) {
		for _, c := range f.Checkups {
			if c.Workers == nil {
				continue
			}
			for _, q := range c.Workers.Triggers.Queues {
				if x := judge(q); x.Problem != "" {
					x.Nodes = []string{c.Node}
					x.Objects = []string{binding.ClassQueue + "/" + q.Name}
					all = append(all, x)
				}
			}
		}
		return all
	}
}

func judgeBacklog(q ops.QueueStatus) (x ops.Finding) {
	x.Problem = fmt.Sprintf("the oldest message of the queue %s (%d in all) has been due for %.0f "+
		"minutes", q.Name, q.Messages, q.LateSeconds/60)
	switch {
	case q.DeadLetterError != "":
		x.Problem = fmt.Sprintf("the queue %s cannot move its dead letters: %s", q.Name,
			q.DeadLetterError)
		x.Advice = "if the dead-letter queue is full, deploy a consumer for it; the dead letters " +
			"wait meanwhile"
	case q.Bytes > q.LimitBytes/5*4:
		return judgeFullness(q)
	case q.LateSeconds < ops.FailingTime.Seconds():
		return ops.Finding{}
	case q.Consumer == "":
		x.Problem += "; no Worker consumes it"
		x.Advice = "deploy a Worker that has it in queues.consumers, or discard its messages " +
			"with queues purge " + q.Name
	case q.LastError != "":
		x.Problem += fmt.Sprintf("; its consumer %s has failed: %s", q.Consumer, q.LastError)
	default:
		x.Problem += fmt.Sprintf("; its consumer %s is behind", q.Consumer)
	}
	return x
}

// judgeFullness is for a queue that is nearly full.
func judgeFullness(q ops.QueueStatus) (x ops.Finding) {
	x.Problem = fmt.Sprintf("the queue %s is %d %% full, and will soon refuse messages", q.Name,
		100*q.Bytes/max(q.LimitBytes, 1))
	if q.LimitBytes-q.Bytes < q.LimitBytes/100_000 { // about one large batch
		x.Problem = fmt.Sprintf("the queue %s is full, and refuses messages", q.Name)
	}

	x.Advice = "let a consumer catch up, or discard its messages with queues purge " + q.Name
	if q.SetAside > 0 {
		x.Problem += fmt.Sprintf("; %d of its %d messages are set aside", q.SetAside, q.Messages)
		x.Advice = adviseOnSetAside(q.Name) + "; a consumer removes only the other messages"
	}
	return x
}

func judgeSetAside(q ops.QueueStatus) (x ops.Finding) {
	if q.SetAside == 0 {
		return x
	}

	x.Problem = fmt.Sprintf("the queue %s has set aside messages that its consumer could not "+
		"process (%d in all)", q.Name, q.SetAside)
	if q.FirstSetAside != "" {
		x.Problem += "; the first has the ID " + q.FirstSetAside
	}
	if q.SetAsideCause != "" {
		x.Problem += ": " + q.SetAsideCause
	}
	x.Advice = adviseOnSetAside(q.Name)
	return x
}

func adviseOnSetAside(queue string) string {
	return fmt.Sprintf("see them with `queues set-aside list %[1]s`; fix the cause and run "+
		"`queues set-aside retry %[1]s`, or run `queues set-aside discard %[1]s`", queue)
}

func judgePause(q ops.QueueStatus) (x ops.Finding) {
	if q.Paused {
		x.Problem = fmt.Sprintf("the queue %s is paused, and keeps its messages (%d in all)",
			q.Name, q.Messages)
		x.Advice = "to deliver them, run queues resume-delivery " + q.Name
	}
	return x
}

func findFailingCrons(f *Facts) (all []ops.Finding) {
	for _, c := range f.Checkups {
		if c.Workers == nil {
			continue
		}
		for _, x := range c.Workers.Triggers.FailingCrons {
			all = append(all, ops.Finding{Nodes: []string{c.Node},
				Objects: []string{binding.ClassCron + "/" + x.Worker},
				Problem: fmt.Sprintf("the cron trigger %q of the Worker %s has failed in each run "+
					"since %s (%d in all): %s", x.Cron, x.Worker, stamp(x.Since), x.Runs,
					x.LastError)})
		}
	}
	return all
}
