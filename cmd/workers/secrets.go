package workers

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/ringfence/ringfence/actor/redact"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// HideSecrets is called by the follower before any of the programs runs. It also tells the tail
// their classes.
func (p *process) HideSecrets(programs []*program.Program) {
	var all []redact.Worker
	workers := map[string]string{} // by class
	for _, code := range programs {
		for name, class := range code.Classes {
			if class.Export != "" {
				workers[name] = code.Worker
			}
		}
		uses := slices.AppendSeq(binding.ListWorkers(code.External), maps.Keys(code.Classes))
		for _, b := range code.External {
			if b.Kind == binding.Cron {
				uses = append(uses, binding.ClassCron+"/"+code.Worker)
			} else if b.Kind == binding.Workflow {
				class := binding.NameWorkflowClass(b.Target)
				uses = append(uses, class)
				if b.DeclaresWorkflow() {
					workers[class] = code.Worker
				}
			} else if store := b.Object(); store != "" {
				uses = append(uses, store)
			}
		}
		all = append(all, redact.Worker{Name: code.Worker, Secrets: code.Secrets, Uses: uses})
	}
	p.cfg.Secrets.Update(all)
	if events := p.events.Load(); events != nil {
		events.SetWorkers(workers)
	}
}

// runTrigger runs the handler of a queue or a cron trigger. It redacts the failure, whose start the
// trigger's object keeps for operators.
func (p *process) runTrigger(ctx context.Context, code *program.Program,
	e *program.Event) (program.Outcome, error) {
	out, err := p.Event(ctx, code, e)
	if out.Failure != nil {
		out.Failure = errors.New(p.cfg.Secrets.Text(code.Worker, out.Failure.Error()))
	}
	return out, err
}
