package deploycmd

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/transport/client"
)

// NewDeployments returns the command deployments.
func NewDeployments(a *shell.App) *cobra.Command {
	var f workerFlags
	c := &cobra.Command{
		Use:   "deployments",
		Short: "List a Worker's versions and deployments",
		Long: `List a Worker's versions and deployments, and the version that each node runs.
It also shows how the Worker is updated, how many objects still run older code,
and how many instances were cut off since each node started.

Without --name or a Wrangler file, the command lists all Workers.`,
		Example: fmt.Sprintf("  %s deployments --name chat", a.Name),
		Args:    shell.Exactly(0),
	}
	f.addName(c)
	f.AddDeployPlace(c)
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := f.findName(c, hook.FindProject() == "."); err != nil {
			return err
		}
		ctx, cl, done, err := f.Dial(c, client.Options{})
		if err != nil {
			return err
		}
		defer done()
		overview, err := deploy.ReadOverview(ctx, cl)
		if err != nil {
			return err
		}
		list, err := listDeployments(overview, f.name)
		if err != nil {
			return err
		}
		if f.asJSON {
			return shell.WriteJSON(a.Out, list)
		}
		_, err = io.WriteString(a.Out, list.text())
		return err
	}
	return c
}

func workerOf(table *plan.Table, name string) (*plan.Worker, error) {
	if w := table.Workers[name]; w != nil {
		return w, nil
	}
	if table.IsRemoving(name) {
		return nil, fmt.Errorf("the %s", unfinishedText(name))
	}
	return nil, fmt.Errorf("the cluster has no Worker %s; it has %s", cli.Shown(name),
		cmp.Or(strings.Join(slices.Sorted(maps.Keys(table.Workers)), ", "), "none"))
}

func unfinishedText(worker string) string {
	return fmt.Sprintf("removal of %s has not finished; unless it is still running, repeat "+
		"`undeploy %[1]s --delete-data --yes`", worker)
}

// deploymentList is what `deployments` prints.
type deploymentList struct {
	Number    uint64          `json:"number"`
	Workers   []listedWorker  `json:"workers"`
	Processes []listedProcess `json:"processes"`
	Uncounted []string        `json:"uncounted"` // empty; scripts may read it

	Removing []string `json:"removing,omitempty"` // all, because a project does not know its previews
}

type listedWorker struct {
	Name        string             `json:"name"`
	Hosts       []string           `json:"hosts"`
	FollowsFile bool               `json:"follows_file"`
	Private     bool               `json:"private"`
	Split       plan.Split         `json:"split"`
	Engine      program.Engine     `json:"engine"` // which the next deployment keeps
	Versions    []listedVersion    `json:"versions"`
	Deployments []listedDeployment `json:"deployments"`
	deploy.Updates

	EmailAddresses []string `json:"email_addresses,omitempty"`
}

type listedVersion struct {
	ID      string         `json:"id"`
	Percent int            `json:"percent"`
	At      time.Time      `json:"at"`
	By      string         `json:"by"`
	Message string         `json:"message"`
	Engine  program.Engine `json:"engine"`
}

type listedDeployment struct {
	Number  uint64     `json:"number"`
	Kind    plan.Kind  `json:"kind"`
	Secret  string     `json:"secret,omitempty"`
	Split   plan.Split `json:"split"`
	At      time.Time  `json:"at"`
	By      string     `json:"by"`
	Message string     `json:"message"`
	Delay   float64    `json:"max_delay"` // seconds; 0: immediate
}

type listedProcess struct {
	Name   string `json:"name"`
	Number uint64 `json:"number"` // of the deployment that it runs
}

// listDeployments lists one Worker, or all if name is empty. The newest entries come first.
func listDeployments(o *deploy.Overview, name string) (*deploymentList, error) {
	t, names := o.Table, []string{name}
	if name == "" {
		names = slices.Sorted(maps.Keys(t.Workers))
	}
	list := &deploymentList{t.Head.Number, []listedWorker{}, []listedProcess{}, []string{},
		t.Removing()}
	for _, name := range names {
		w, err := workerOf(t, name)
		if err != nil {
			return nil, err
		}
		l := listedWorker{name, orEmpty(w.Hosts), w.FollowsFile, w.Private, w.Split,
			t.FindEngine(name), []listedVersion{}, []listedDeployment{}, o.DescribeUpdates(name),
			t.EmailAddresses(name)}
		share := map[string]int{w.Split.Next: w.Split.Percent, w.Split.Stable: 100 - w.Split.Percent}
		for _, v := range slices.Backward(w.Versions) {
			l.Versions = append(l.Versions,
				listedVersion{v.ID, share[v.ID], time.UnixMilli(v.At).UTC(), v.By, v.Message,
					t.Names.FindEngine(name, v.ID)})
		}
		for _, d := range slices.Backward(w.History) {
			l.Deployments = append(l.Deployments, listedDeployment{d.Number, d.Kind, d.Secret,
				d.Split, time.UnixMilli(d.At).UTC(), d.By, d.Message, float64(d.Delay) / 1000})
		}
		list.Workers = append(list.Workers, l)
	}
	for _, r := range o.Reports {
		list.Processes = append(list.Processes, listedProcess{r.Process, r.Number})
	}
	return list, nil
}

func (l *deploymentList) text() string {
	var b strings.Builder
	for _, worker := range l.Removing {
		fmt.Fprintf(&b, "The %s.\n\n", unfinishedText(worker))
	}
	if len(l.Workers) == 0 {
		return b.String() + "No Worker is deployed.\n"
	}

	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for _, w := range l.Workers {
		hosts := hostsText(w.Hosts)
		if w.Private || len(w.Versions) == 0 { // without versions, it has only secrets
			hosts = "none"
		} else if w.FollowsFile && len(w.Hosts) > 0 {
			hosts += " (follows the Wrangler file)"
		}
		fmt.Fprintf(t, "%s: %s. Hosts: %s.\n", w.Name, splitText(w.Split), hosts)
		writeEmailAddresses(t, w.EmailAddresses)
		writeUpdates(t, w.Updates)
		writeVersions(t, w.Versions)
		fmt.Fprint(t, "\nDEPLOYMENT\tAT\tBY\tWHAT\tTHEN\tMESSAGE\n")
		for _, d := range w.Deployments {
			fmt.Fprintf(t, "%d\t%s\t%s\t%s\t%s\t%s\n", d.Number, d.At.Format(time.RFC3339),
				cli.OnLine(d.By), cli.OnLine(strings.TrimSpace(string(d.Kind)+" "+d.Secret)),
				splitText(d.Split), cli.OnLine(d.Message))
		}
		fmt.Fprintln(t)
	}
	fmt.Fprint(t, "NODE OR GATEWAY\tRUNS\n")
	for _, p := range l.Processes {
		state := "the newest"
		if p.Number < l.Number {
			state = "behind"
		}
		fmt.Fprintf(t, "%s\tdeployment %d, %s\n", cli.OnLine(p.Name), p.Number, state)
	}
	_ = t.Flush() // a Builder does not fail
	return b.String()
}

// writeVersions has a column for the engine only if one is V8, so that scripts which read the
// others' columns keep working.
func writeVersions(w io.Writer, versions []listedVersion) {
	usesV8 := slices.ContainsFunc(versions,
		func(v listedVersion) bool { return v.Engine == program.V8 })
	formatEngine := func(e program.Engine) string {
		if usesV8 {
			return string(e) + "\t"
		}
		return ""
	}
	fmt.Fprintf(w, "\nVERSION\tSHARE\t%sUPLOADED\tBY\tMESSAGE\n", formatEngine("ENGINE"))
	for _, v := range versions {
		fmt.Fprintf(w, "%s\t%d %%\t%s%s\t%s\t%s\n", v.ID, v.Percent, formatEngine(v.Engine),
			v.At.Format(time.RFC3339), cli.OnLine(v.By), cli.OnLine(v.Message))
	}
}

func writeUpdates(w io.Writer, u deploy.Updates) {
	mode := u.Strategy.Mode
	if u.Strategy.MaxDelay > 0 {
		mode += fmt.Sprintf(" for at most %g s", u.Strategy.MaxDelay)
	}
	fmt.Fprintf(w, "Updates: %s. Sockets: %s.\n", mode, cli.OnLine(string(u.Sockets)))
	fmt.Fprintf(w, "On older code: %s.\n", shell.Plural(u.Older, "object"))
	for _, c := range u.CutOff {
		fmt.Fprintf(w, "Cut off with unfinished work: %s. To avoid that, %s.\n",
			shell.Plural(int(c.Instances), "instance"), c.Advice)
	}
}
