package health

import (
	"fmt"

	"github.com/ringfence/ringfence/actor/js/binding"
	"github.com/ringfence/ringfence/node/ops"
)

func findStuckQueues(f *Facts) (all []ops.Finding) {
	for _, c := range f.Checkups {
		if c.Workers == nil {
			continue
		}
		for _, q := range c.Workers.Triggers.Queues {
			object := binding.ClassQueue + "/" + q.Name
			x := ops.Finding{Nodes: []string{c.Node}, Objects: []string{object},
				Problem: fmt.Sprintf("the oldest message of the queue %s (%d in all) has been due "+
					"for %.0f minutes", q.Name, q.Messages, q.LateSeconds/60)}
			switch {
			case q.DeadLetterError != "":
				x.Problem = fmt.Sprintf("the queue %s cannot move its dead letters: %s", q.Name,
					q.DeadLetterError)
				x.Advice = "if the dead-letter queue is full, deploy a consumer for it; the dead " +
					"letters wait meanwhile"
			case q.LateSeconds < ops.FailingTime.Seconds():
				continue
			case q.Consumer == "":
				x.Problem += "; no Worker consumes it"
				x.Advice = "deploy a Worker that has it in queues.consumers, or discard its " +
					"messages with delete " + object
			case q.LastError != "":
				x.Problem += fmt.Sprintf("; its consumer %s has failed: %s", q.Consumer, q.LastError)
			default:
				x.Problem += fmt.Sprintf("; its consumer %s is behind", q.Consumer)
			}
			all = append(all, x)
		}
	}
	return all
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
