package workers

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/js/binding"
	"github.com/ringfence/ringfence/actor/js/program"
	"github.com/ringfence/ringfence/actor/stores/queue"
	"github.com/ringfence/ringfence/node/ops"
)

// DescribeTriggers returns the facts for doctor and the metrics. An object under a hold is neither
// late nor failing: doctor reports the hold.
func (p *process) DescribeTriggers() ops.WorkersTriggers {
	t := ops.WorkersTriggers{DeadLetters: p.triggers.DeadLetters.Load()}
	for class, c := range p.workflows.CountRuns() {
		if t.Runs == nil {
			t.Runs = map[string]ops.RunCounts{}
		}
		t.Runs[class] = ops.RunCounts(c)
	}
	for _, s := range p.triggers.ListStatus() {
		if q := s.Queue; q != nil {
			x := ops.QueueStatus{Name: s.Key, Consumer: q.Consumer, Messages: q.Messages,
				Bytes: q.Bytes, LimitBytes: queue.MaxBacklogBytes, Paused: q.Paused,
				SetAside: q.SetAside, FirstSetAside: q.FirstSetAside,
				SetAsideCause: q.SetAsideCause}
			if !s.Held && !q.Paused && !q.Due.IsZero() {
				x.LateSeconds = max(time.Since(q.Due).Seconds(), 0)
				x.LastError, x.DeadLetterError = q.LastError, q.DeadLetterError
			}
			t.Queues = append(t.Queues, x)
		} else if !s.Held {
			for _, cron := range slices.Sorted(maps.Keys(s.Failures)) {
				f := s.Failures[cron]
				t.FailingCrons = append(t.FailingCrons, ops.FailingCron{Worker: s.Key, Cron: cron,
					Since: f.Since, Runs: f.Runs, LastError: f.Error})
			}
		}
	}
	return t
}

// ForgetClass drops the metrics of a class whose objects are deleted.
func (p *process) ForgetClass(class string) { p.workflows.Forget(class) }

// listUnhandledTriggers returns a warning for each trigger whose handler the code lacks.
func listUnhandledTriggers(all []binding.Binding, e program.Exports) (warnings []string) {
	for _, b := range all {
		switch {
		case b.Kind == binding.Cron && !slices.Contains(e.Handlers, program.Scheduled):
			warnings = append(warnings, fmt.Sprintf("the cron trigger %q will fail: the default "+
				"export has no handler scheduled", b.Target))
		case b.Kind == binding.Consumer && !slices.Contains(e.Handlers, program.Queue):
			warnings = append(warnings, fmt.Sprintf("the messages of the queue %s will wait: the "+
				"default export has no handler queue", b.Target))
		}
	}
	return warnings
}
