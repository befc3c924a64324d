package deploycmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/client"
)

// deployFlags are the flags of `deploy`.
type deployFlags struct {
	workerFlags
	updateFlags
	engine  shell.EngineFlags
	options deploy.Options
	percent string
	dryRun  bool
	yes     bool
}

// NewDeploy returns the command deploy.
func NewDeploy(a *shell.App) *cobra.Command {
	var f deployFlags
	c := &cobra.Command{
		Use:   "deploy [DIR]",
		Short: "Deploy a Workers project without restarting the cluster",
		Long: `Bundle the Workers project in DIR (default: the current directory) and deploy
it.

Every node loads the new version first; if one cannot, nothing changes. The
command returns when all reachable nodes have switched.

A busy object stays on its old code until it is idle, for max_delay at most.
If durable_objects.code_update_strategy is immediate, and with a migration, its
running calls get 5 s after the first event for the new code.

The hibernating WebSockets of idle objects stay open. Those of an object that
loses work close with 1012, unless the Worker has --sockets keep.

Use --percent for a canary or a gradual rollout.

--name deploys a preview: a Worker with its own host, objects, stores, queues and
workflows, and without the project's routes, email addresses, cron triggers and
secrets. Remove it with "undeploy NAME --delete-data --yes".

If the project's workflows have unfinished runs, the command first replays copies
for a few seconds, and asks before a step would run again, or a run would break
or lose its workflow. No step begins, and no request leaves. "runs check" replays
all of them. It also asks before it overwrites edits that were deployed from the
console.

The engine is part of a version. Without --engine, a Worker keeps that of its
newest deployment in force. A static import of WebAssembly selects V8. V8 needs
Node.js on all nodes and gateways, and a Worker's first use of it an admin.

A Worker gets only the routes of its Wrangler file, unless it was ever given
--host; --routes returns to the file. The most specific route wins. A Worker
with workers_dev = false, no routes and no --host is private.

The auxiliaryWorkers of a Vite build are deployed too, each before the Workers
that bind it. All are checked first. --host and --routes are for the entry
Worker; a new auxiliary one gets only its routes, or is private.

Deployments may run in parallel. Of two that change the same Worker's code, the
later one fails.`,
		Example: fmt.Sprintf("  %[1]s deploy --percent 10 --message 'new prices'\n  %[1]s deploy",
			a.Name),
		Args: func(c *cobra.Command, args []string) error {
			_, args = f.splitMode(args)
			return shell.Between(0, 1)(c, args)
		},
	}
	f.addProject(c)
	f.AddDeployPlace(c)
	f.addUpdate(c)
	f.addEmail(c)
	f.addMessage(c)
	f.engine.Add(c)
	shell.AddPreviewFlag(c, &f.project, "deploy a preview with this `name` and its own data")
	c.Flags().StringVar(&f.percent, "percent", "100",
		"`percentage` of objects and requests that get the new version, 0 to 100")
	c.Flags().BoolVar(&f.dryRun, "dry-run", false,
		"bundle and check the project; only if a flag names the cluster, also replay runs")
	c.Flags().BoolVar(&f.options.AllowMissing, "allow-missing", false,
		"deploy even if the project needs unsupported features, whose bindings are then "+
			"undefined, or a script_name that is not deployed")
	c.Flags().BoolVar(&f.yes, "yes", false,
		"do not ask before abandoning or sharing a store, repeating a workflow's steps, breaking "+
			"its runs, or overwriting the console's edits")
	c.Flags().StringSliceVar(&f.options.Hosts, "host", nil,
		"host `names` or routes, such as example.com/api/*; * for all other hosts, none for no "+
			"address (default: the file's routes, or unchanged)")
	c.Flags().BoolVar(&f.options.Routes, "routes", false,
		"replace the Worker's address with the routes of its Wrangler file, now and from now on")
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := f.checkDeploy(c, args); err != nil {
			return err
		}
		f.project.Output = a.Err
		f.options.By, f.options.Message = whoAmI(), f.message
		unreached := f.readDeployed(c) // an error in the project is reported first
		parts, err := buildParts(c.Context(), a, &f)
		if err == nil && (f.dryRun || len(parts) > 1) {
			err = rehearse(a, parts, f.dryRun)
		}
		switch {
		case err != nil:
			return err
		case unreached != nil && !f.dryRun:
			return unreached
		}
		if f.project.Preview != "" {
			noteShared(a, parts)
		}
		if err := f.checkRuns(a, c, parts); err != nil {
			return err
		}
		if f.dryRun {
			return writeDryRun(a, parts, f.asJSON)
		}

		ctx, cl, done, err := f.Dial(c, client.Options{})
		if err != nil {
			return err
		}
		defer done()
		if err := f.prepareParts(ctx, a, c, cl, parts); err != nil {
			return err
		}
		return f.deployParts(ctx, a, c, cl, parts)
	}
	return c
}

// readDeployed asks the cluster which engines and stores its Workers have. The bundle and the
// bindings depend on the answer. The connection ends here, so that --timeout does not count the
// build.
func (f *deployFlags) readDeployed(c *cobra.Command) error {
	if f.dryRun && !namesCluster(c) {
		return nil
	}
	ctx, cl, done, err := f.Dial(c, client.Options{})
	if err != nil {
		return err
	}
	defer done()
	f.project.Deployed, err = deploy.ListBrief(ctx, cl, "")
	if ctx.Err() != nil || err != nil && transport.Transient(err) {
		return err
	}
	return nil // the deployment meets a refusal too, and explains it better
}

func namesCluster(c *cobra.Command) bool {
	return shell.NamesCluster(c) || c.Flags().Changed("local") || c.Flags().Changed("remote")
}

// prepareParts takes all steps that may refuse a deployment before the first one changes anything.
func (f *deployFlags) prepareParts(ctx context.Context, a *shell.App, c *cobra.Command,
	cl *client.Client, parts []*part) (err error) {
	for _, p := range parts {
		if err := confirmStores(ctx, a, c, cl, f, p.Upload); err != nil {
			return err
		}
		if err := f.confirmEdits(ctx, c, cl, p.Upload); err != nil {
			return err
		}
	}
	for _, p := range parts[1:] { // the first is checked by its deployment
		o := p.options
		o.GuardsRuns = false           // its deployment can ask
		o.Following = listNames(parts) // none of them is deployed yet
		if err := deploy.Try(ctx, cl, p.Upload, o); err != nil {
			return showStack(a, err)
		}
	}
	return nil
}

func (f *deployFlags) deployParts(ctx context.Context, a *shell.App, c *cobra.Command,
	cl *client.Client, parts []*part) error {
	var reports []deployedReport
	for i, p := range parts {
		r, err := guardRuns(c, p.options, func(o deploy.Options) (*deploy.Result, error) {
			return deploy.Deploy(ctx, cl, p.Upload, o)
		})
		if err != nil {
			return explainHalfWay(showStack(a, err), parts, i)
		}
		if len(r.Stores) > 0 {
			p.warn(a, hook.Workers.CheckStores(ctx, cl, p.Outline))
		}
		p.warn(a, r.Warnings)
		p.warn(a, f.heldWarnings(ctx, cl, r))
		r.Warnings = nil
		reports = append(reports, newDeployedReport(r))
		if f.asJSON {
			warnOfResult(a, r)
		} else if err := writeDeployed(a, "Deployed "+r.Worker, r, &f.workerFlags); err != nil {
			return err
		}
	}
	if !f.asJSON {
		return nil
	}
	entry, auxiliary := nestReports(parts, reports)
	entry.Auxiliary = auxiliary
	return shell.WriteJSON(a.Out, entry)
}

func (f *deployFlags) checkDeploy(c *cobra.Command, args []string) error {
	n, err := strconv.Atoi(strings.TrimSpace(strings.TrimSuffix(strings.TrimSpace(f.percent), "%")))
	if err != nil || n < 0 || n > 100 {
		return shell.Usagef(c, "--percent %s: want a whole number from 0 to 100",
			cli.Shown(f.percent))
	}
	f.options.Percent = &n
	if args, err = f.applyUpdate(c, args, &f.options); err != nil {
		return err
	}
	if slices.Equal(f.options.Hosts, []string{"*"}) {
		f.options.Hosts = []string{}
	}
	if len(f.options.Hosts) > 1 && slices.ContainsFunc(f.options.Hosts, plan.IsNoHost) {
		return shell.Usagef(c, "--host %s excludes other hosts", plan.NoHost)
	}
	if f.options.Routes && f.options.Hosts != nil {
		return shell.Usagef(c, "--routes excludes --host")
	}
	if f.options.Routes && f.project.Preview != "" {
		return shell.Usagef(c, "--name excludes --routes; use --host")
	}
	if err := f.checkEmail(c); err != nil {
		return err
	}
	if len(args) == 1 {
		f.project.Dir = args[0]
		if st, err := os.Stat(args[0]); err != nil || !st.IsDir() {
			return shell.Usagef(c,
				"%s is not a directory; name the project's, or its file with --config",
				cli.Shown(args[0]))
		}
	}
	if hook.Workers == nil {
		return fmt.Errorf("cannot deploy: %w", hook.ErrNotLinked)
	}
	if err := f.engine.Check(c); err != nil {
		return err
	}
	f.engine.Apply(&f.project)
	return f.Check(c)
}

// FindUnsupported also returns a warning for each use. None is an error, because the line may never
// run. The entries of built.Lacks have other warnings, and get one here only if all is set.
func FindUnsupported(ctx context.Context, built *hook.Built,
	all bool) (uses []hook.Use, warnings []string) {
	uses, err := built.FindUnsupported(ctx)
	for _, use := range uses {
		if all || !slices.Contains(binding.DescribeLacks(built.Lacks), use.Name) {
			warnings = append(warnings, use.Place+": "+use.Name+" is not supported by Ringfence"+
				suggestRemedy(built.Upload.Engine, use.Name))
		}
	}
	if err != nil {
		warnings = append(warnings, "cannot search the code for unsupported APIs: "+err.Error())
	}
	return uses, warnings
}

// suggestRemedy returns the end of a warning about an unsupported API, or "".
func suggestRemedy(engine program.Engine, name string) string {
	if engine != program.V8 &&
		(strings.HasPrefix(name, "WebAssembly") || strings.HasPrefix(name, "Intl.")) {
		return " on QuickJS; use --engine v8"
	}
	return ""
}

// checkBuilt takes the results of a build, and refuses what can be refused without a cluster.
func checkBuilt(ctx context.Context, a *shell.App, p *part, err error, f *deployFlags) error {
	if err == nil && f.dryRun {
		err = p.LoadErr // otherwise the nodes decide, which have the secrets
		p.warn(a, p.CheckSecrets(ctx))
		if p.NoV8 != nil {
			p.warn(a, []string{"the code was not loaded, because this machine " + p.NoV8.Error()})
		}
	}
	if err == nil && p.SelectsV8 {
		fmt.Fprintf(a.Err, "%s imports WebAssembly, which selects the engine V8.\n",
			p.Upload.Worker)
	}
	if err != nil {
		if text := strings.TrimSpace(err.Error()); strings.Contains(text, "\n") {
			fmt.Fprintln(a.Err, text) // a stack or an excerpt needs its lines
			first, _, _ := strings.Cut(text, "\n")
			err = errors.New(strings.TrimSuffix(first, ":"))
		}
		return fmt.Errorf("cannot deploy the project: %w", err)
	}
	if err := p.Upload.Check(); err != nil {
		return fmt.Errorf("cannot deploy %s: %w", p.Upload.Worker, err)
	}
	err = binding.CheckLacks(p.Lacks, "pass --allow-missing")
	if err != nil && !f.options.AllowMissing {
		return fmt.Errorf("cannot deploy %s: %w", p.Upload.Worker, err)
	}
	p.warn(a, binding.WarnOfLacks(p.Lacks))
	return nil
}

// NewRollback returns the command rollback.
func NewRollback(a *shell.App) *cobra.Command {
	var f workerFlags
	var yes bool
	c := &cobra.Command{
		Use:   "rollback [VERSION]",
		Short: "Roll a Worker back to an earlier version",
		Long: `Roll all of a Worker's objects and requests back to VERSION, which may be
abbreviated. The default is the last version that was fully deployed before the
newest one.

Storage and secrets are not rolled back, but the command prints the "rewind"
that would undo the stopped version's writes. A rollback is never deferred: busy
objects may lose work, and their WebSockets then close, unless the Worker was
deployed with --sockets keep.

Like "deploy", the command asks before a workflow's step would run again or a
run would break. --yes skips that check.`,
		Example: fmt.Sprintf("  %s rollback --name chat", a.Name),
		Args:    shell.Between(0, 1),
	}
	f.addName(c)
	f.AddDeployPlace(c)
	f.addMessage(c)
	c.Flags().BoolVar(&yes, "yes", false, "do not check the unfinished runs of workflows")
	c.RunE = func(c *cobra.Command, args []string) error {
		version := strings.TrimSpace(strings.Join(args, ""))
		if len(args) == 1 && version == "" { // an unset variable must not choose the default
			return shell.Usagef(c, "VERSION is empty")
		}
		ctx, cl, done, err := f.dialFor(c)
		if err != nil {
			return err
		}
		defer done()
		o := f.deployment()
		o.GuardsRuns = !yes
		result, err := guardRuns(c, o, func(o deploy.Options) (*deploy.Result, error) {
			return deploy.Rollback(ctx, cl, f.name, version, o)
		})
		if err != nil {
			return showStack(a, err)
		}
		return writeRolledBack(ctx, a, ops.New(cl, f.Servers, f.Timeout), result, &f)
	}
	return c
}
