package workflow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/run/journal"
	"github.com/ringfence/ringfence/actor/internal/traits"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/stores/trigger"
	"github.com/ringfence/ringfence/actor/workers/workflow/internal/scheduler"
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
		var f finding
		if err == nil {
			f, err = replayWithStandIns(ctx, w, run, key, r.Head, storage)
		}
		out.Renamed = f.renamed
		if text := cmp.Or(f.renamed, f.doubt); text != "" {
			out.Warnings = []string{text}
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

// finding is what a replay has found in a run that would go on.
type finding struct {
	renamed string // says which finished step may run again
	doubt   string // says why the replay proves nothing

	unreached int  // stored steps
	hasSkips  bool // see scheduler.Skips
}

// standIns are the JSON of the results that a replay gives to new steps. The first has no
// properties, and the second, which only workflow-run.js decodes, has all. So code gets past
// "if (r.error) throw" with one, and past "if (!r.ok) throw" with the other.
var standIns = []string{"[]", "?"}

// replayWithStandIns returns the finding of the replay that has got furthest.
func replayWithStandIns(ctx context.Context, w program.Declared, run RunFunc, key string,
	h scheduler.Head, storage map[string][]byte) (best finding, _ error) {
	for i, standIn := range standIns {
		f, err := replayCopy(ctx, w, run, key, &scheduler.Run{Head: h}, storage, standIn)
		if err != nil {
			return best, err
		}
		if i == 0 || f.unreached < best.unreached {
			best = f
		}
		if !f.hasSkips || best.renamed == "" && best.doubt == "" {
			break
		}
	}
	return best, nil
}

func replayCopy(ctx context.Context, w program.Declared, run RunFunc, key string, r *scheduler.Run,
	storage map[string][]byte, standIn string) (f finding, _ error) {
	if w.Program == nil {
		return f, errors.New("the project lacks its workflow; keep that until its runs have ended")
	}
	steps, errSteps := decodeRecords[*scheduler.Step](storage, journal.StepKey)
	events, errEvents := decodeRecords[scheduler.Event](storage, journal.EventKey)
	if err := cmp.Or(errSteps, errEvents); err != nil {
		return f, err
	}
	if err := r.Load(steps, events); err != nil {
		return f, err
	}
	before := r.Head
	plan := r.Begin(w.ReadWorkflowSettings().Steps, now())
	plan.Skips.Result = program.Result{JSON: standIn}
	c := newCode(w, key, &r.Head, storage[journal.ArgumentKey])
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c.start(ctx, run)
	outcome, err := probeCode(ctx, plan, c, storage)
	switch {
	case err != nil:
		return f, err
	case outcome != nil && outcome.Verdict == program.Unstarted:
		return f, errors.New(outcome.Result.Message)
	}
	if plan.Skips.First == "" { // otherwise a stand-in may be the cause
		if why := plan.FindObstacle(); why != "" {
			return f, errors.New("the run would be stuck: " + why)
		}
		if outcome != nil && outcome.Verdict != program.Returned && before.Undo == "" {
			return f, fmt.Errorf("the run would fail with %s: %s", outcome.Result.Name,
				outcome.Result.Message)
		}
	}
	return describeProbe(plan, outcome), nil
}

func describeProbe(plan *scheduler.Pass, outcome *program.End) finding {
	f := finding{hasSkips: plan.Skips.First != ""}
	_, f.unreached = plan.ListUnreached()
	ended := fmt.Sprintf("the replay lacks the result of the new step %q, and has ended early",
		plan.Skips.First)
	hasEnded := f.hasSkips && outcome != nil

	switch names, lost := plan.ListLost(); {
	case lost > 0:
		f.renamed = "the code does not reach the stored steps " + names + ", so a step that was " +
			"renamed would run again"
		if hasEnded {
			f.renamed += " (or else " + ended + ")"
		}
	case plan.Skips.Twin != "":
		f.renamed = fmt.Sprintf("the code adds a step with the name of the finished step %q, which "+
			"runs again if the new one comes first", plan.Skips.Twin)
	case hasEnded && outcome.Verdict != program.Returned:
		f.doubt = fmt.Sprintf("%s with %s: %s", ended, outcome.Result.Name, outcome.Result.Message)
	}
	return f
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
