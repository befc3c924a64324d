package workers

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/stores/queue"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/store/shard"
)

// DescribeTriggers returns the facts for doctor and the metrics. An object under a hold is neither
// late nor failing: doctor reports the hold.
func (p *process) DescribeTriggers(owned []shard.Reader) ops.WorkersTriggers {
	t := ops.WorkersTriggers{DeadLetters: p.triggers.DeadLetters.Load()}
	for class, c := range p.workflows.CountRuns() {
		if t.Runs == nil {
			t.Runs = map[string]ops.RunCounts{}
		}
		t.Runs[class] = ops.RunCounts(c)
	}
	queues := p.readQueues(owned)
	for _, s := range p.triggers.ListStatus() {
		if q := s.Queue; q != nil {
			x := queues[s.Key]
			x.Consumer = q.Consumer
			if !s.Held && !x.Paused && !q.Due.IsZero() {
				x.LateSeconds = max(time.Since(q.Due).Seconds(), 0)
				x.LastError, x.DeadLetterError = q.LastError, q.DeadLetterError
			}
			queues[s.Key] = x
		} else if !s.Held {
			for _, cron := range slices.Sorted(maps.Keys(s.Failures)) {
				f := s.Failures[cron]
				t.FailingCrons = append(t.FailingCrons, ops.FailingCron{Worker: s.Key, Cron: cron,
					Since: f.Since, Runs: f.Runs, LastError: f.Error})
			}
		}
	}

	for _, name := range slices.Sorted(maps.Keys(queues)) {
		x := queues[name]
		x.Name, x.LimitBytes = name, queue.MaxBacklogBytes
		t.Queues = append(t.Queues, x)
	}
	return t
}

// readQueues returns what the queues have stored, by name. It wakes none: after a restart or a
// restore, a queue may not run for a long time. What cannot be read is left out, because its shard
// has moved, or doctor has worse to report.
func (p *process) readQueues(owned []shard.Reader) map[string]ops.QueueStatus {
	all := map[string]ops.QueueStatus{}
	for _, r := range owned {
		names, _ := stored.KeysWithStorage(r, binding.ClassQueue)
		for _, name := range names {
			b, err := queue.ReadBacklog(p.triggers, func(key string) ([]byte, error) {
				value, _, err := r.Get(append(shard.ObjectPrefix(binding.ClassQueue, name), key...))
				return value, err
			})
			if err == nil {
				all[name] = ops.QueueStatus{Messages: b.Messages, Bytes: b.Bytes, Paused: b.Paused,
					SetAside: b.SetAside, FirstSetAside: b.FirstSetAside,
					SetAsideCause: b.SetAsideCause}
			}
		}
	}
	return all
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
