package runcheck

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/transport/client"
)

// Guard implements deploy.RunGuard in a node.
type Guard struct {
	project Project
	client  *client.Client
	life    context.Context
	started chan struct{} // closed by Start, which sets the fields above
	turn    chan struct{} // holds a value during a replay, which starts an engine
}

// NewGuard returns a Guard, whose checks wait for Start.
func NewGuard() *Guard {
	return &Guard{started: make(chan struct{}), turn: make(chan struct{}, 1)}
}

// Start allows replays until stop is called. p needs no Deployed.
func (g *Guard) Start(ctx context.Context, p Project, cl *client.Client) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	p.IsStored = true
	p.Warnings = io.Discard
	g.project = p
	g.client = cl
	g.life = ctx
	close(g.started)
	return func() {
		cancel()
		g.turn <- struct{}{}
	}
}

// CheckRuns implements deploy.RunGuard.
func (g *Guard) CheckRuns(ctx context.Context, worker string, v *plan.Version,
	mayReplay bool) deploy.RunVerdict {
	ctx, cancel := context.WithTimeout(ctx, ForeseeTime)
	defer cancel()
	select {
	case <-g.started:
	case <-ctx.Done():
		return deploy.RunVerdict{Unchecked: true, Detail: "the node is starting"}
	}
	defer context.AfterFunc(g.life, cancel)()

	risks, err := g.foresee(ctx, worker, v, mayReplay)
	if err != nil && !slices.ContainsFunc(risks, Risk.IsHarm) {
		return g.judgeUnchecked(worker, v, err)
	}
	describe := func(r Risk) string { return Summarize(r.Runs[0] + ": " + r.Reason) }
	if i := slices.IndexFunc(risks, Risk.IsHarm); i >= 0 {
		return deploy.RunVerdict{Harm: DescribeHarm(risks), Detail: describe(risks[i])}
	}
	risks = slices.DeleteFunc(risks, func(r Risk) bool { return r.Verdict < Unchecked })
	if len(risks) == 0 {
		return deploy.RunVerdict{}
	}
	count := 0
	for _, r := range risks {
		count += len(r.Runs)
	}
	return deploy.RunVerdict{Unchecked: true,
		Detail: fmt.Sprintf("%d unchecked, such as %s", count, describe(risks[0]))}
}

func (g *Guard) foresee(ctx context.Context, worker string, v *plan.Version,
	mayReplay bool) ([]Risk, error) {
	select {
	case g.turn <- struct{}{}:
		defer func() { <-g.turn }()
	case <-ctx.Done():
		return nil, errors.New("the node is replaying other runs")
	}

	p, u, err := g.load(ctx, worker, v)
	if err != nil {
		return nil, err
	}
	p.mayNotReplay = !mayReplay
	return p.Foresee(ctx, g.client, u)
}

// judgeUnchecked compares only the code, after cause has prevented the check of any run.
func (g *Guard) judgeUnchecked(worker string, v *plan.Version, cause error) deploy.RunVerdict {
	ctx, cancel := context.WithTimeout(g.life, replayTime)
	defer cancel()
	verdict := deploy.RunVerdict{Unchecked: true, Detail: Summarize(cause.Error())}
	p, u, err := g.load(ctx, worker, v)
	if err != nil {
		return verdict
	}

	stable, err := p.downloadStable(ctx, g.client, worker)
	if err == nil && compareNames(string(stable.Code), string(u.Code)).hasLost() {
		verdict.Harm = reasonUnread
	}
	return verdict
}

func (g *Guard) load(ctx context.Context, worker string,
	v *plan.Version) (*Project, *deploy.Upload, error) {
	u, err := downloadVersion(ctx, g.client, worker, v)
	if err != nil {
		return nil, nil, err
	}
	p := g.project
	p.Deployed, err = deploy.ListBrief(ctx, g.client, "")
	return &p, u, err
}

// DescribeHarm says what new code would do to which workflows, or returns "". It names no run.
func DescribeHarm(risks []Risk) string {
	var all []string
	for _, r := range risks {
		text := fmt.Sprintf("unfinished runs of the workflow %s would break", r.Workflow.Name)
		if r.Verdict == Repeats {
			text = fmt.Sprintf("the code lacks a finished step of the workflow %s, which runs again "+
				"if it was renamed", r.Workflow.Name)
		} else if r.Verdict == MayRepeat {
			text = fmt.Sprintf("the code changes the name of a step, which may run again in "+
				"unchecked runs of the workflow %s", r.Workflow.Name)
		} else if r.Verdict == Strands {
			text = fmt.Sprintf("the code lacks the workflow %s, whose unfinished runs would be stuck",
				r.Workflow.Name)
		}
		if r.IsHarm() && !slices.Contains(all, text) {
			all = append(all, text)
		}
	}
	return strings.Join(all, ", and ")
}

// CountRuns returns the number of runs in words. A long index is not listed to its end.
func (r Risk) CountRuns() string {
	if r.Listed >= 2*maxListed {
		return fmt.Sprintf("%d or more", len(r.Runs))
	}
	return fmt.Sprintf("%d of %d", len(r.Runs), r.Listed)
}

// Summarize returns the start of a text that may have a stack, or a run's data.
func Summarize(text string) string {
	first, _, _ := strings.Cut(text, "\n")
	return cli.OnLine(fmt.Sprintf("%.400s", strings.TrimSuffix(first, ":")))
}
