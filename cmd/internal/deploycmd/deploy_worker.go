package deploycmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/user"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/node/deploy"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/transport/client"
)

// workerFlags are the flags of the commands that are about one Worker.
type workerFlags struct {
	shell.ClientFlags
	project       hook.Project
	name, message string
	asJSON        bool
	preview       bool
}

func (f *workerFlags) addProject(c *cobra.Command) {
	f.AddServers(c)
	c.Flags().DurationVar(&f.Timeout, "timeout", shell.WorkerTime, "time limit for the command")
	shell.AddProjectFlags(c, &f.project)
	c.Flags().BoolVar(&f.asJSON, "json", false, "print JSON")
}

func (f *workerFlags) addName(c *cobra.Command) {
	f.addProject(c)
	c.Flags().StringVar(&f.name, "name", "",
		"the Worker's `name` (default: from the Wrangler file)")
}

func (f *workerFlags) addMessage(c *cobra.Command) {
	c.Flags().StringVar(&f.message, "message", "", "`text` to record in the deployment history")
}

func (f *workerFlags) addPreview(c *cobra.Command) {
	c.Flags().BoolVar(&f.preview, "preview", false,
		"refuse a Worker that is not a preview from deploy --name")
}

// findName sets name from the Wrangler file, unless it is given. Without a project it stays empty.
func (f *workerFlags) findName(c *cobra.Command, inProject bool) (err error) {
	p := f.project
	switch {
	case f.name != "" && (p.Config != "" || p.Env != ""):
		return shell.Usagef(c, "--name excludes --config and --env: give the whole name")
	case f.name != "" || p.Config == "" && p.Env == "" && !inProject:
		return nil
	case hook.Workers == nil:
		return shell.Usagef(c, "give --name: this program cannot read Wrangler files")
	}
	f.name, err = hook.Workers.Name(p)
	return err
}

// dialFor finds the Worker's name, and connects.
func (f *workerFlags) dialFor(c *cobra.Command) (context.Context, *client.Client, func(), error) {
	if err := f.needName(c); err != nil {
		return nil, nil, nil, err
	}
	return f.Dial(c, client.Options{})
}

func (f *workerFlags) needName(c *cobra.Command) error {
	if err := f.findName(c, hook.FindProject() != ""); err != nil {
		return err
	}
	f.project = (hook.Project{})
	if f.name == "" {
		return shell.Usagef(c, "this directory has no Wrangler file; give --name or --config")
	}
	return nil
}

func (f *workerFlags) deployment() deploy.Options {
	return deploy.Options{By: whoAmI(), Message: f.message, Preview: f.preview}
}

// whoAmI names the author of a deployment. Under TLS the cluster takes the certificate's name.
func whoAmI() string {
	host, _ := os.Hostname() // it is only a label
	if u, err := user.Current(); err == nil {
		return u.Username + "@" + host
	}
	return host
}

func printWarnings(a *shell.App, warnings []string) {
	for _, text := range warnings {
		fmt.Fprintf(a.Err, "Warning: %s\n", text)
	}
}

// showStack prints an error that has a JavaScript stack, and returns its first line. As part of an
// error, all frames would stand on one line.
func showStack(a *shell.App, err error) error {
	first, _, ok := strings.Cut(err.Error(), "\n    at ")
	if !ok {
		return err
	}
	fmt.Fprintln(a.Err, strings.TrimSpace(err.Error()))
	return errors.New(first)
}

// orEmpty keeps a list from being null in JSON.
func orEmpty[T any](list []T) []T { return append([]T{}, list...) }

// splitText says which versions run.
func splitText(s plan.Split) string {
	switch {
	case s.Stable == "":
		return "no version yet"
	case s.Next == "":
		return s.Stable + " at 100 %"
	}
	return fmt.Sprintf("%s at %d %%, %s at %d %%", s.Next, s.Percent, s.Stable, 100-s.Percent)
}

// hostsText lists the hosts of a Worker that has an address.
func hostsText(hosts []string) string {
	isOthers := func(h string) bool { return h == plan.OtherHosts }
	named := slices.DeleteFunc(slices.Clone(hosts), isOthers)
	if len(named) < len(hosts) || len(hosts) == 0 {
		named = append(named, "all others")
	}
	return strings.Join(named, ", ")
}

func warnOfResult(a *shell.App, r *deploy.Result) {
	printWarnings(a, r.Warnings)
	for _, process := range r.Without {
		printWarnings(a, []string{process + " has not answered; it switches when it is back"})
	}
}

// deployedReport is the JSON of a deployment that is complete.
type deployedReport struct {
	Worker  string            `json:"worker"`
	Version string            `json:"version"`
	Split   plan.Split        `json:"split"`
	Number  uint64            `json:"number"`
	Classes map[string]string `json:"classes"`
	Deleted []string          `json:"deleted"`
	Without []string          `json:"without"`
	Private bool              `json:"private"`
	Hosts   []string          `json:"hosts"`
	Stores  map[string]string `json:"stores"`
	Delay   float64           `json:"max_delay"` // seconds
	Engine  program.Engine    `json:"engine"`    // of Version

	URL       string            `json:"url,omitempty"` // see deploy.Result
	Workflows map[string]string `json:"workflows"`     // their classes, by their names
	Auxiliary []deployedReport  `json:"auxiliary,omitempty"`

	EmailAddresses []string `json:"email_addresses,omitempty"`
}

func newDeployedReport(r *deploy.Result) deployedReport {
	return deployedReport{r.Worker, r.Version, r.Split, r.Table, r.Classes, orEmpty(r.Deleted),
		orEmpty(r.Without), r.Private, orEmpty(r.Hosts), r.Stores, toSeconds(r.Delay), r.Engine,
		r.URL, r.Workflows, nil, r.EmailAddresses}
}

// writeDeployed reports a deployment that is complete. what begins the first sentence.
func writeDeployed(a *shell.App, what string, r *deploy.Result, f *workerFlags) error {
	warnOfResult(a, r)
	if f.asJSON {
		return shell.WriteJSON(a.Out, newDeployedReport(r))
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %s (deployment %d).\n", what, splitText(r.Split), r.Table)
	if r.Engine == program.V8 {
		fmt.Fprintf(&b, "Version %s runs on V8.\n", r.Version)
	} else if r.EngineBefore == program.V8 {
		fmt.Fprintf(&b, "Version %s runs on QuickJS.\n", r.Version)
	}
	if r.Delay > 0 {
		fmt.Fprintf(&b, "Busy objects stay on older code until they are idle, for at most %g s; "+
			"`%s deployments` counts them.\n", toSeconds(r.Delay), a.Name)
	}
	if r.Private && len(r.EmailAddresses) == 0 {
		b.WriteString("It has no address: only bindings reach it.\n")
	} else if len(r.Hosts) > 0 {
		fmt.Fprintf(&b, "Hosts: %s.\n", hostsText(r.Hosts))
	}
	writeEmailAddresses(&b, r.EmailAddresses)
	if r.ACME && len(r.Hosts) > 0 {
		fmt.Fprintf(&b, "The nodes now order any missing certificates; `%s doctor` says if that "+
			"fails.\n", a.Name)
	} else if r.ACME {
		b.WriteString("It names no host, so no certificate is ordered for it; give it routes or " +
			"--host.\n")
	}
	for _, class := range slices.Sorted(maps.Keys(r.Classes)) {
		b.WriteString(ClassLine(a.Out, class, r.Classes[class]))
	}
	WriteStores(&b, r.Stores, nil)
	WriteWorkflows(&b, r.Workflows, nil)
	for _, class := range r.Deleted {
		fmt.Fprintf(&b, "Class %s is deleted. To remove its data: %s delete %s --all\n", class,
			a.Name, class)
	}
	if r.URL != "" {
		fmt.Fprintf(&b, "Its URL is %s\n", r.URL)
	}
	_, err := io.WriteString(a.Out, b.String())
	return err
}
