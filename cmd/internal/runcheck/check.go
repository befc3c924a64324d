package runcheck

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/node/ops"
)

// Options says what Check replays.
type Options struct {
	Classes []actor.Class // of this build
	Scope   actor.ID      // a run, only a class, or zero for all flows
	// Workflows are checked too, with Engine. With an Engine, Classes may have no flows.
	Workflows []ops.Workflow
	Engine    hook.Process
	// AllowRenamed accepts a field that looks renamed, unless the run would get stuck, and a stored
	// step that a workflow does not reach.
	AllowRenamed bool
	Timeout      time.Duration // of one replay
	Progress     func(checked int)
}

// Check replays the runs that have not ended. It holds one run's data in memory at a time.
func Check(ctx context.Context, cl *ops.Client, o Options) (*Report, error) {
	c := checker{Options: o, flows: map[string]actor.Class{}}
	c.report.Broken = []Finding{}
	names, err := c.selectClasses(ctx, cl)
	for i := 0; i < len(names) && err == nil; i++ {
		err = c.checkClass(ctx, cl, names[i])
	}
	r := &c.report
	if err == nil && o.Scope.Key != "" && r.Checked+r.Skipped+len(r.Unread) == 0 {
		err = fmt.Errorf("%v has nothing stored; check its key", o.Scope)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot check the runs: %w", err)
	}
	for _, list := range [][]Finding{r.Broken, r.Stuck, r.Warnings} {
		slices.SortStableFunc(list, func(a, b Finding) int {
			return strings.Compare(a.Object, b.Object)
		})
	}
	return r, nil
}

type checker struct {
	Options
	flows  map[string]actor.Class
	report Report
}

// selectClasses returns the flows to check. It includes those that only the cluster has, because a
// build that drops or renames a class strands its runs.
func (c *checker) selectClasses(ctx context.Context, cl *ops.Client) (names []string, _ error) {
	for _, class := range c.Classes {
		if err := class.Err(); err != nil {
			return nil, err
		}
		if t := hosting.ClassOf(class).Options().Traits; t != nil && t.IsFlow {
			c.flows[class.Name()], names = class, append(names, class.Name())
		}
	}
	var served []string
	var err error
	if len(names) > 0 {
		served, err = cl.ListServedFlows(ctx)
	} else if c.Engine == nil {
		return nil, errors.New("this program has no flows; run the command with the new build " +
			"of your own program")
	}
	names = append(names, served...)
	for _, w := range c.Workflows {
		names = append(names, w.Class)
	}
	slices.Sort(names)
	names = slices.Compact(names)
	if err != nil || c.Scope.Class == "" {
		return names, err
	}
	if !slices.Contains(names, c.Scope.Class) {
		return nil, fmt.Errorf("%s is not a flow; want one of %s", c.Scope.Class,
			strings.Join(names, ", "))
	}
	return []string{c.Scope.Class}, nil
}

// storedRun is a run as it was at one instant.
type storedRun struct {
	id      actor.ID
	version int
	storage map[string][]byte
}

// readRuns returns the runs of an export. Like that, it continues after an *ops.Missing.
func readRuns(ctx context.Context, cl *ops.Client,
	o ops.ExportOptions) iter.Seq2[storedRun, error] {
	return func(yield func(storedRun, error) bool) {
		var run storedRun
		for line, err := range cl.Export(ctx, o) {
			if err != nil {
				if !yield(storedRun{}, err) {
					return
				}
				continue
			}
			part, err := ops.DecodeExported(line.JSON)
			if err != nil {
				yield(storedRun{}, err)
				return
			}

			if !part.Part {
				id := actor.ID{Class: o.Class, Key: strings.TrimPrefix(part.Object, o.Class+"/")}
				run = storedRun{id, part.StateVersion, map[string][]byte{}}
			}
			for _, e := range part.Storage {
				run.storage[string(e.Key)] = e.Value
			}
			if part.Next == nil && !part.MorePages && !part.MoreWork && !yield(run, nil) {
				return
			}
		}
	}
}

func (c *checker) checkClass(ctx context.Context, cl *ops.Client, class string) error {
	for run, err := range readRuns(ctx, cl, ops.ExportOptions{Class: class, Key: c.Scope.Key}) {
		if m, ok := errors.AsType[*ops.Missing](err); ok {
			c.report.Unread = append(c.report.Unread,
				fmt.Sprintf("%s of class %s: %v", m.What(), class, m.Err))
			continue
		} else if err != nil {
			return err
		}
		if err := c.checkInTime(ctx, run); err != nil {
			return err
		}
		c.Progress(c.report.Checked)
	}
	return nil
}

// checkInTime gives up on a flow that loops or blocks. Nothing can stop such a flow, and it may
// still write to the report, so the error must end the whole check.
func (c *checker) checkInTime(ctx context.Context, run storedRun) error {
	isItsWorkflow := func(w ops.Workflow) bool { return w.Class == run.id.Class }
	if slices.ContainsFunc(c.Workflows, isItsWorkflow) {
		return c.checkWorkflowRun(ctx, run)
	}
	done := make(chan struct{})
	go func() {
		c.checkRun(ctx, run)
		close(done)
	}()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(c.Timeout):
		return fmt.Errorf("the replay of %v has not ended after %v; look for a loop or a wait "+
			"outside of its steps, or raise --timeout", run.id, c.Timeout)
	}
}

// checkWorkflowRun takes a replay that does not end for a finding, and lets the check go on.
func (c *checker) checkWorkflowRun(ctx context.Context, run storedRun) error {
	if run.storage["flow"] == nil {
		c.report.Skipped++
		return nil
	}
	own, cancel := context.WithTimeoutCause(ctx, c.Timeout, fmt.Errorf("the replay has not ended "+
		"after %v; look for a loop or a wait outside of steps, or raise --timeout", c.Timeout))
	defer cancel()
	c.addReplay(run.id, c.Engine.ReplayRun(own, run.id, run.storage),
		"; keep their names, or pass --allow-renamed if that is harmless")
	return context.Cause(ctx)
}

func (c *checker) checkRun(ctx context.Context, run storedRun) {
	class, known := c.flows[run.id.Class]
	if !known {
		c.checkOrphan(run)
		return
	}
	got := hosting.ClassOf(class).Options().Traits.Replay(ctx, run.id.Key, run.version, run.storage)
	c.addReplay(run.id, hook.Replay(got), ", so the run would continue with a zero; restore the "+
		"field, or pass --allow-renamed if the code expects that")
}

// addReplay adds a run to the report. advice follows the text of got.Renamed.
func (c *checker) addReplay(id actor.ID, got hook.Replay, advice string) {
	r := &c.report
	if !got.Active {
		r.Skipped++
		return
	}
	r.Checked++
	add := func(list *[]Finding, reason string) {
		*list = append(*list, Finding{id.String(), got.Version, got.Step, reason})
	}
	switch {
	case got.Problem != "" && !got.WasStuck:
		add(&r.Broken, got.Problem)
	case got.Renamed != "" && !c.AllowRenamed:
		add(&r.Broken, got.Renamed+advice)
	case got.WasStuck:
		add(&r.Stuck, got.Problem)
	default:
		for _, text := range got.Warnings {
			add(&r.Warnings, text)
		}
	}
}

// checkOrphan judges a run whose flow this build lacks.
func (c *checker) checkOrphan(run storedRun) {
	var head struct {
		State   string `json:"state"`
		Step    string `json:"step"`
		Version int    `json:"version"`
		Ended   int64  `json:"ended"`
	}
	r, record := &c.report, run.storage["flow"]
	if record == nil ||
		actor.Unmarshal(record, &head) == nil && (head.State == "" || head.Ended != 0) {
		r.Skipped++
		return
	}
	r.Checked++
	r.Broken = append(r.Broken, Finding{run.id.String(), head.Version, head.Step,
		"this build has no flow " + run.id.Class + "; run the check with your own program, " +
			"and keep the flow until its runs have ended"})
}
