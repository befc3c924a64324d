package deploycmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/cmd/internal/runcheck"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/overlay"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
)

// maxRisks is how many warnings a workflow gets. An exception may have another text for each run.
const maxRisks = 3

// checkRuns warns of what the new code would do to unfinished runs, and asks before it harms them.
// If this machine lacks a secret, or it or its token cannot replay them, a node does so.
//
// It has its own connection and its own time. Otherwise a slow replay could use up --timeout, and
// fail a deployment that is sound.
func (f *deployFlags) checkRuns(a *shell.App, c *cobra.Command, parts []*part) error {
	parts = slices.DeleteFunc(slices.Clone(parts), func(p *part) bool {
		table := f.project.Deployed
		return !slices.ContainsFunc(p.Upload.External, binding.Binding.DeclaresWorkflow) &&
			(table == nil || !runcheck.HasWorkflows(table.Workers[p.Upload.Worker]))
	})
	if len(parts) == 0 || f.project.Preview != "" || f.dryRun && !namesCluster(c) {
		return nil
	}

	ctx, cl, done, err := f.Dial(c, client.Options{})
	if err != nil && f.dryRun {
		cause := runcheck.Summarize(err.Error())
		printWarnings(a, []string{"cannot check the unfinished runs: " + cause})
		return nil
	} else if err != nil {
		return err
	}
	defer done()
	ctx, cancel := context.WithTimeout(ctx, runcheck.ForeseeTime)
	defer cancel()

	var all []runcheck.Risk
	switches := !f.dryRun && *f.options.Percent == 100 // runs use the stable version
	for _, p := range parts {
		risks, err := f.foresee(ctx, cl, p)
		if err := context.Cause(c.Context()); err != nil {
			return err
		}
		needsSecrets := func(r runcheck.Risk) bool { return r.NeedsSecrets }
		p.options.GuardsRuns = switches && !f.yes &&
			(err != nil || slices.ContainsFunc(risks, needsSecrets))
		if p.options.GuardsRuns {
			risks = slices.DeleteFunc(risks, needsSecrets)
		} else if err != nil {
			p.warn(a, []string{explainUnchecked(err, p.checkCommand(a))})
		}
		p.warn(a, f.describeRisks(a, p, risks))
		all = append(all, risks...)
	}

	harm := runcheck.DescribeHarm(all)
	if harm == "" || f.yes || !switches {
		return nil
	}
	return confirm(c, "Deploy anyway?", "cannot deploy: "+harm+"; correct the code, or pass --yes")
}

// confirm asks a question, or returns the refusal if there is no terminal.
func confirm(c *cobra.Command, question, refusal string) error {
	if in, ok := c.InOrStdin().(*os.File); !ok || !shell.IsTerminal(in) {
		return shell.Usagef(c, "%s", refusal)
	}
	return shell.Confirm(c, question, "nothing was deployed")
}

// guardRuns makes a change. If the cluster refuses it for the sake of runs, it asks, and makes the
// change without that check.
func guardRuns(c *cobra.Command, o deploy.Options,
	change func(deploy.Options) (*deploy.Result, error)) (*deploy.Result, error) {
	r, err := change(o)
	if !errors.Is(err, deploy.ErrHarmsRuns) {
		return r, err
	}

	harm := cli.OnLine(err.Error())
	if err := confirm(c, harm+". Continue anyway?", harm+"; deploy corrected code, or pass "+
		"--yes"); err != nil {
		return nil, err
	}
	o.GuardsRuns = false
	return change(o)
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
		From: overlay.Config{Servers: f.Servers, TLS: f.TLS, Token: f.FindToken()}}
	project.Deployed = table
	return project.Foresee(ctx, cl, p.Upload)
}

func explainUnchecked(err error, check string) string {
	if errors.Is(err, runcheck.ErrMayNotRead) {
		return fmt.Sprintf("cannot check for unfinished runs: %v; before you change a workflow, "+
			"let an admin run %s", err, check)
	}
	return fmt.Sprintf("cannot check the unfinished runs: %s; run %s",
		runcheck.Summarize(err.Error()), check)
}

func (f *deployFlags) describeRisks(a *shell.App, p *part, all []runcheck.Risk) (texts []string) {
	shown := map[string]int{}
	for _, r := range all {
		switch r.Verdict {
		case runcheck.Skipped:
			texts = append(texts, fmt.Sprintf("cannot check %s unfinished runs of the workflow %s: %s; "+
				"run %s to check all", r.CountRuns(), r.Workflow.Name, r.Reason, p.checkCommand(a)))
			continue
		case runcheck.MayRepeat:
			texts = append(texts, fmt.Sprintf("in the workflow %s, %s; %s; %s checks all runs",
				r.Workflow.Name, r.Reason, f.suggestRepair(a, r), p.checkCommand(a)))
			continue
		case runcheck.Strands:
			texts = append(texts, fmt.Sprintf("the project lacks the workflow %s, so %s unfinished "+
				"runs would be stuck, such as %s; keep its name until they have ended", r.Workflow.Name,
				r.CountRuns(), cli.OnLine(r.Runs[0])))
			continue
		}
		shown[r.Workflow.Name]++
		if shown[r.Workflow.Name] > maxRisks {
			continue
		}

		which := fmt.Sprintf("%d of %s, such as %s", len(r.Runs),
			shell.Plural(r.Sampled, "sampled run"), cli.OnLine(r.Runs[0]))
		if r.Verdict == runcheck.Unchecked {
			texts = append(texts, fmt.Sprintf("cannot check the workflow %s (%s): %s; run %s",
				r.Workflow.Name, which, runcheck.Summarize(r.Reason), p.checkCommand(a)))
			continue
		}
		text := fmt.Sprintf("in the workflow %s (%s), %s; %s", r.Workflow.Name, which,
			runcheck.Summarize(r.Reason), f.suggestRepair(a, r))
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
	if r.Verdict == runcheck.Repeats || r.Verdict == runcheck.MayRepeat {
		repair = "if you have renamed a step, restore its name"
	}
	switch {
	case f.dryRun:
		return repair + " before you deploy"
	case *f.options.Percent < 100:
		return repair + " before you deploy at 100 %"
	case !f.yes || r.IsOld:
		return repair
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
