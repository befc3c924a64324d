package workers

import (
	"context"
	"errors"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/workflow"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
)

func (linked) ReadSecrets(which hook.Project) (map[string]string, error) {
	p, err := readProject(which)
	if err != nil {
		return nil, err
	}
	return p.Secrets()
}

func (p *process) ReplayRun(ctx context.Context, id actor.ID,
	storage map[string][]byte) hook.Replay {
	replay := workflow.NewReplayer(p.follower.FindWorkflow(id.Class), p.runTrigger)
	return hook.Replay(replay(ctx, id.Key, 0, storage))
}

// refuseTrigger implements hook.Config.NoTriggers. Code that a check replays may create a run or
// send a message, whose steps or consumer would otherwise have real effects.
func refuseTrigger(context.Context, *program.Program, *program.Event) (program.Outcome, error) {
	return program.Outcome{}, errors.New("a check runs no triggers")
}
