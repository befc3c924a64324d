package workflow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow/internal/journal"
	"github.com/ringfence/ringfence/actor/flow/internal/scheduler"
	"github.com/ringfence/ringfence/actor/internal/traits"
	"github.com/ringfence/ringfence/actor/js/program"
	"github.com/ringfence/ringfence/actor/stores/trigger"
)

// NewReplayer returns what replays copies of a workflow's runs for the command "runs check". No
// step begins, but code outside of steps runs. w has no Program if the new code lacks the workflow.
func NewReplayer(w program.Declared, run RunFunc) traits.Replayer {
	return func(ctx context.Context, key string, _ int, storage map[string][]byte) traits.Replay {
		var r scheduler.Run
		err := actor.Unmarshal(storage[journal.RunKey], &r.Head)
		if err == nil && !r.Head.Active() {
			return traits.Replay{}
		}
		out := traits.Replay{Active: true, Step: r.Head.Step}
		if err == nil {
			out.Renamed, err = replayCopy(ctx, w, run, key, &r, storage)
		}
		if out.Renamed != "" {
			out.Warnings = []string{out.Renamed}
		}
		if err == nil && r.Head.UndoFailed {
			err = errors.New(r.Head.Error)
		}
		if err != nil {
			out.Problem, out.WasStuck = err.Error(), r.Head.State == journal.Stuck
		}
		return out
	}
}

// replayCopy returns a warning if the code does not reach a stored step.
func replayCopy(ctx context.Context, w program.Declared, run RunFunc, key string, r *scheduler.Run,
	storage map[string][]byte) (warning string, _ error) {
	if w.Program == nil {
		return "", errors.New("the project lacks its workflow; keep that until its runs have ended")
	}
	steps, errSteps := decodeRecords[*scheduler.Step](storage, journal.StepKey)
	events, errEvents := decodeRecords[scheduler.Event](storage, journal.EventKey)
	if err := cmp.Or(errSteps, errEvents); err != nil {
		return "", err
	}
	if err := r.Load(steps, events); err != nil {
		return "", err
	}
	before := r.Head
	defer func() { r.Head = before }()
	plan := r.Begin(w.ReadWorkflowSettings().Steps, now())
	c := newCode(w, key, &r.Head, storage[journal.ArgumentKey])
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c.start(ctx, run)
	outcome, err := probeCode(ctx, plan, c, storage)
	switch {
	case err != nil:
		return "", err
	case outcome != nil && outcome.Verdict == program.Unstarted:
		return "", errors.New(outcome.Result.Message)
	}
	if why := plan.FindObstacle(); why != "" {
		return "", errors.New("the run would be stuck: " + why)
	}
	if outcome != nil && outcome.Verdict != program.Returned && before.Undo == "" {
		return "", fmt.Errorf("the run would fail with %s: %s", outcome.Result.Name,
			outcome.Result.Message)
	}
	if names, count := plan.ListUnreached(); count > 0 {
		warning = "the code does not reach the stored steps " + names + ", so a step that was " +
			"renamed would run again"
	}
	return warning, nil
}

func probeCode(ctx context.Context, plan *scheduler.Pass, c *code,
	storage map[string][]byte) (*program.End, error) {
	get := func(key string, into any) (bool, error) {
		value, found := storage[key]
		return found, actor.Unmarshal(value, into)
	}
	for {
		select {
		case report := <-c.reports:
			plan.Apply(report, now())
		case <-c.ended:
			return nil, errors.New(trigger.Summarize(cmp.Or(context.Cause(ctx), c.outcome.Failure,
				c.err)))
		case <-ctx.Done(): // code that loops ends only at its limit of CPU time
			return nil, context.Cause(ctx)
		}
		d, outcome := plan.Probe(now())
		if d.Stops {
			return outcome, nil
		}
		orders := make([]program.Order, len(d.Orders))
		for i, o := range d.Orders {
			var err error
			if orders[i], err = readOrder(o, get); err != nil {
				return nil, err
			}
		}
		if len(orders) > 0 {
			c.orders <- orders
		}
	}
}

func decodeRecords[T any](storage map[string][]byte, prefix string) (all []T, _ error) {
	for key, value := range storage {
		if strings.HasPrefix(key, prefix) {
			var record T
			if err := actor.Unmarshal(value, &record); err != nil {
				return nil, fmt.Errorf("cannot read the record %q: %w", key, err)
			}
			all = append(all, record)
		}
	}
	return all, nil
}
