package deploycmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor/js/binding"
	"github.com/ringfence/ringfence/cmd/internal/cli"
	"github.com/ringfence/ringfence/cmd/internal/runcheck"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
)

// maxRisks is how many warnings a workflow gets. An exception may have another text for each run.
const maxRisks = 3

// checkRuns warns of what the new code would do to unfinished runs. It fails only where the
// deployment would: without a cluster, or after Ctrl-C.
//
// It has its own connection and its own time. Otherwise a slow replay could use up --timeout, and
// fail a deployment that is sound.
func (f *deployFlags) checkRuns(a *shell.App, c *cobra.Command, parts []*part) error {
	parts = slices.DeleteFunc(slices.Clone(parts), func(p *part) bool {
		return !slices.ContainsFunc(p.Upload.External, binding.Binding.DeclaresWorkflow)
	})
	namesCluster := c.Flags().Changed("server") || c.Flags().Changed("context")
	if len(parts) == 0 || f.project.Preview != "" || f.dryRun && !namesCluster {
		return nil
	}

	ctx, cl, done, err := f.Dial(c, client.Options{})
	if err != nil && f.dryRun {
		printWarnings(a, []string{"cannot check the unfinished runs: " + summarize(err.Error())})
		return nil
	} else if err != nil {
		return err
	}
	defer done()
	ctx, cancel := context.WithTimeout(ctx, runcheck.ForeseeTime)
	defer cancel()

	for _, p := range parts {
		risks, err := f.foresee(ctx, cl, p)
		if err := context.Cause(c.Context()); err != nil {
			return err
		}
		if err != nil {
			p.warn(a, []string{explainUnchecked(err, p.checkCommand(a))})
		}
		p.warn(a, f.describeRisks(a, p, risks))
	}
	return nil
}

func (f *deployFlags) foresee(ctx context.Context, cl *client.Client,
	p *part) ([]runcheck.Risk, error) {
	table, err := deploy.ListBrief(ctx, cl, "")
	if transport.UnknownRequest(err) || transport.CodeOf(err) == transport.CodeForbidden {
		return nil, nil // the deployment is refused too, with a better explanation
	} else if err != nil {
		return nil, err
	}

	project := runcheck.Project{Project: p.project, Warnings: io.Discard,
		From: node.From{Servers: f.Servers, TLS: f.TLS, Token: f.FindToken()}}
	project.Deployed = table
	return project.Foresee(ctx, cl, p.Upload)
}

func explainUnchecked(err error, check string) string {
	if errors.Is(err, runcheck.ErrMayNotRead) {
		return fmt.Sprintf("cannot check for unfinished runs: %v; before you change a workflow, "+
			"let an admin run %s", err, check)
	}
	return fmt.Sprintf("cannot check the unfinished runs: %s; run %s", summarize(err.Error()),
		check)
}

func (f *deployFlags) describeRisks(a *shell.App, p *part, all []runcheck.Risk) (texts []string) {
	shown := map[string]int{}
	for _, r := range all {
		shown[r.Workflow.Name]++
		if shown[r.Workflow.Name] > maxRisks {
			continue
		}

		which := fmt.Sprintf("%d of %s, such as %s", len(r.Runs),
			shell.Plural(r.Sampled, "sampled run"), cli.OnLine(r.Runs[0]))
		if r.Verdict == runcheck.Unchecked {
			texts = append(texts, fmt.Sprintf("cannot check the workflow %s (%s): %s; run %s",
				r.Workflow.Name, which, summarize(r.Reason), p.checkCommand(a)))
			continue
		}
		text := fmt.Sprintf("in the workflow %s (%s), %s; %s", r.Workflow.Name, which,
			summarize(r.Reason), f.suggestRepair(a, r))
		if r.Doubt != "" {
			text += "; another cause may be that " + r.Doubt
		}
		texts = append(texts, text)
	}
	return texts
}

// suggestRepair follows the rule that runs continue on the stable version, and only when they wake.
func (f *deployFlags) suggestRepair(a *shell.App, r runcheck.Risk) string {
	repair := "correct the code"
	if r.Verdict == runcheck.Repeats {
		repair = "if you have renamed a step, restore its name"
	}
	switch {
	case f.dryRun:
		return repair + " before you deploy"
	case *f.options.Percent < 100:
		return repair + " before you deploy at 100 %"
	}

	repair += fmt.Sprintf(" and deploy again before the runs wake, or run `%s rollback --name %s`",
		a.Name, r.Workflow.Worker)
	if r.Verdict == runcheck.Breaks {
		repair += fmt.Sprintf("; then `%s runs wake %s --state stuck` continues any that got stuck",
			a.Name, r.Workflow.Class)
	}
	return repair
}

// checkCommand returns the command that replays all runs with the code of p.
func (p *part) checkCommand(a *shell.App) string {
	command, where := a.Name+" runs check", ""
	if p.project.Config != "" {
		command += " --config " + p.project.Config
	} else if p.project.Dir != "" {
		where = " in " + p.project.Dir
	}
	if p.project.Env != "" && !p.project.Auxiliary {
		command += " --env " + p.project.Env
	}
	if p.project.Engine != "" {
		command += " --engine " + string(p.project.Engine)
	}
	return "`" + command + "`" + where
}

// summarize returns the start of a text that may have a stack, or a run's data.
func summarize(text string) string {
	first, _, _ := strings.Cut(text, "\n")
	return cli.OnLine(fmt.Sprintf("%.400s", strings.TrimSuffix(first, ":")))
}
