package cron

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/stores/trigger"
)

const (
	keyFailures   = "failures"
	watchSchedule = "watch" // each other schedule is named by its expression
)

// NewClass returns the class for a process.
func NewClass(p *trigger.Process) actor.Class {
	construct := func(ctx context.Context, s *actor.State) (c *crontab, err error) {
		c = &crontab{process: p, state: s, failures: map[string]trigger.Failure{}}
		if c.runner, err = p.NewRunner(s); err != nil {
			return nil, err
		}
		_, err = s.Storage().Get(ctx, keyFailures, &c.failures)
		return c, err
	}
	return actor.Define(binding.ClassCron, construct, actor.Interleaved(), actor.Internal())
}

type crontab struct {
	process  *trigger.Process
	runner   *trigger.Runner
	state    *actor.State
	failures map[string]trigger.Failure
}

// findTriggers returns the Worker's stable version and its expressions.
func (c *crontab) findTriggers() (_ *program.Program, expressions []string) {
	for _, p := range c.process.Table.ListStable() {
		if p.Worker == c.state.ID().Key && !c.process.Dev {
			for _, b := range p.External {
				if b.Kind == binding.Cron {
					expressions = append(expressions, b.Target)
				}
			}
			return p, expressions
		}
	}
	return nil, nil
}

// Reload makes the schedules match the newest deployment. It forgets earlier failures, or doctor
// would report a monthly trigger for a month after its fix.
func (c *crontab) Reload(ctx context.Context) error {
	if err := c.runner.RefreshTable(ctx); err != nil {
		return err
	}
	_, expressions := c.findTriggers()
	old, err := c.state.Schedules(ctx)
	if err != nil {
		return err
	}
	for _, s := range old {
		if !slices.Contains(expressions, s.Name) {
			if err := c.state.Unschedule(ctx, s.Name); err != nil {
				return err
			}
		}
	}
	for _, e := range expressions {
		times, err := binding.ParseCron(e)
		if err == nil {
			err = c.state.Schedule(ctx, e, actor.Cron(times.Spec, ""), "Fire", e)
		}
		if err != nil {
			return fmt.Errorf("cannot schedule the cron trigger %q: %w", e, err)
		}
	}
	clear(c.failures)
	return c.saveFailures(ctx)
}

// Fire runs the handler scheduled. Its exception becomes a named error, which is not retried.
func (c *crontab) Fire(ctx context.Context, expression string) error {
	due := actor.Due(ctx)
	if due.IsZero() {
		return actor.Fail("not-scheduled", "only its schedule can fire a cron trigger")
	}
	if err := c.runner.RefreshTable(ctx); err != nil {
		return err
	}
	p, expressions := c.findTriggers()
	if !slices.Contains(expressions, expression) { // as after an import, or a rewind
		return c.Reload(ctx)
	}
	if times, err := binding.ParseCron(expression); err != nil || !times.Includes(due) {
		return err
	}
	out, err := c.runner.RunEvent(ctx, p,
		&program.Event{Handler: program.Scheduled, Name: expression, Time: due})
	if err != nil {
		return err
	}
	f, text := c.failures[expression], trigger.Summarize(out.Failure)
	delete(c.failures, expression)
	// A deployment may have removed the trigger meanwhile, and no success would end its failure.
	if _, now := c.findTriggers(); out.Failure != nil && slices.Contains(now, expression) {
		if f.Runs == 0 {
			f.Since = due
		}
		c.failures[expression] = trigger.Failure{Since: f.Since, Runs: f.Runs + 1, Error: text}
	}
	if err := c.saveFailures(ctx); err != nil || out.Failure == nil {
		return err
	}
	return actor.Fail("exception", "%s", text)
}

// Watch reports the failures.
func (c *crontab) Watch(context.Context) error {
	c.reportFailures()
	return nil
}

func (c *crontab) reportFailures() {
	c.runner.Report(&trigger.Status{Failures: maps.Clone(c.failures)})
}

func (c *crontab) saveFailures(ctx context.Context) error {
	c.reportFailures()
	if len(c.failures) == 0 {
		if _, err := c.state.Storage().Delete(ctx, keyFailures); err != nil {
			return err
		}
		return c.state.Unschedule(ctx, watchSchedule)
	}
	if err := c.state.Storage().Put(ctx, keyFailures, c.failures); err != nil {
		return err
	}
	return c.state.Schedule(ctx, watchSchedule, actor.Every(trigger.WatchEvery), "Watch", nil)
}
