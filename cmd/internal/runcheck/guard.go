package runcheck

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/ringfence/ringfence/cmd/internal/cli"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/transport/client"
)

// Guard implements deploy.RunGuard in a node.
type Guard struct {
	project Project
	client  *client.Client
	life    context.Context
	turn    chan struct{} // holds a value during a replay, which starts an engine, and before Start
}

// NewGuard returns a Guard, whose checks wait for Start.
func NewGuard() *Guard {
	g := &Guard{turn: make(chan struct{}, 1)}
	g.turn <- struct{}{}
	return g
}

// Start allows replays until stop is called. p needs no Deployed.
func (g *Guard) Start(ctx context.Context, p Project, cl *client.Client) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	p.IsStored = true
	p.Warnings = io.Discard
	g.project = p
	g.client = cl
	g.life = ctx
	<-g.turn
	return func() {
		cancel()
		g.turn <- struct{}{}
	}
}

// CheckRuns implements deploy.RunGuard.
func (g *Guard) CheckRuns(ctx context.Context, worker string, v *plan.Version) deploy.RunVerdict {
	ctx, cancel := context.WithTimeout(ctx, ForeseeTime)
	defer cancel()
	select {
	case g.turn <- struct{}{}:
		defer func() { <-g.turn }()
	case <-ctx.Done():
		return deploy.RunVerdict{Unchecked: true, Detail: "the node is replaying other runs"}
	}
	defer context.AfterFunc(g.life, cancel)()

	risks, err := g.foresee(ctx, worker, v)
	if err != nil {
		return deploy.RunVerdict{Unchecked: true, Detail: Summarize(err.Error())}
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

func (g *Guard) foresee(ctx context.Context, worker string, v *plan.Version) ([]Risk, error) {
	u, err := downloadVersion(ctx, g.client, worker, v)
	if err != nil {
		return nil, err
	}
	p := g.project
	if p.Deployed, err = deploy.ListBrief(ctx, g.client, ""); err != nil {
		return nil, err
	}
	return p.Foresee(ctx, g.client, u)
}

// DescribeHarm says what new code would do to which workflows, or returns "". It names no run.
func DescribeHarm(risks []Risk) string {
	var all []string
	for _, r := range risks {
		text := fmt.Sprintf("unfinished runs of the workflow %s would break", r.Workflow.Name)
		if r.Verdict == Repeats {
			text = fmt.Sprintf("the code lacks a finished step of the workflow %s, which runs again "+
				"if it was renamed", r.Workflow.Name)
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
