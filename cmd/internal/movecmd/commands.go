package movecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/movecmd/movedir"
	"github.com/ringfence/ringfence/cmd/internal/movecmd/oldhome"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/node/deploy"
)

const (
	defaultConcurrency = 16
	maxConcurrency     = 256
	// memoryLimit makes the collector run before large pages add up.
	memoryLimit = 128 << 20
)

// Register adds the command to the program.
func Register() { shell.NewMoveCommand = NewMove }

// NewMove returns the command move.
func NewMove(a *shell.App) *cobra.Command {
	c := &cobra.Command{Use: "move", Short: "Move a Worker's data here from Cloudflare",
		Args: cobra.ArbitraryArgs, RunE: shell.NeedCommand,
		Example: "  " + a.Name + " move init"}
	c.AddCommand(newInit(a), newDownload(a), newUpload(a), newPause(a), newResume(a), newCheck(a))
	c.AddCommand(newFinish(a), newRelease(a))
	return c
}

// flags are those of all commands that move data.
type flags struct {
	project     hook.Project
	asJSON      bool
	concurrency int
	cluster     shell.ClientFlags
}

func addFlags(c *cobra.Command) *flags {
	f := new(flags)
	shell.AddProjectFlags(c, &f.project)
	c.Flags().BoolVar(&f.asJSON, "json", false, "print JSON")
	return f
}

func (f *flags) addOldHome(c *cobra.Command) {
	c.Flags().IntVar(&f.concurrency, "concurrency", defaultConcurrency,
		"`number` of concurrent requests to the old deployment")
}

func addWithoutFacets(c *cobra.Command) *bool {
	return c.Flags().Bool("without-facets", false,
		"accept objects that may have facets, although the facets' data stays behind")
}

func (f *flags) addCluster(c *cobra.Command) {
	f.cluster.AddServers(c)
	c.Flags().DurationVar(&f.cluster.Timeout, "timeout", shell.WorkerTime,
		"how long each request to the cluster may take; the whole command may take longer")
}

func (f *flags) readProject() (*project, error) {
	if shell.Setting("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(memoryLimit)
	}
	outline, err := hook.Workers.ReadOutline(f.project)
	if err != nil {
		return nil, err
	}
	return newProject(outline), nil
}

// readDeployedProject gives the stores the keys that they have in the cluster.
func (f *flags) readDeployedProject(ctx context.Context, cluster *shell.Asker) (*project, error) {
	deployed, err := deploy.ListBindings(ctx, cluster.Conn)
	if err != nil {
		return nil, fmt.Errorf("cannot tell which stores the Worker binds: %w", err)
	}
	f.project.Deployed = deployed
	return f.readProject()
}

// openRoute returns the route once it has answered.
func (f *flags) openRoute(a *shell.App, c *cobra.Command, address string) (*oldhome.Route, error) {
	token := shell.Setting("DUMP_TOKEN")
	switch {
	case token == "":
		return nil, shell.Usagef(c, "set DUMP_TOKEN to the Worker's secret of that name")
	case f.concurrency < 1 || f.concurrency > maxConcurrency:
		return nil, shell.Usagef(c, "--concurrency %d: want a number from 1 to %d", f.concurrency,
			maxConcurrency)
	}
	route, err := oldhome.NewRoute(address, token, f.concurrency)
	if err != nil {
		return nil, shell.Usagef(c, "%s: %v", cli.Shown(address), err)
	}

	host := route.URL.Hostname()
	if route.URL.Scheme == "http" && host != "localhost" && !net.ParseIP(host).IsLoopback() {
		fmt.Fprintln(a.Err, "Warning: DUMP_TOKEN and all data travel unencrypted; use https.")
	}
	stop := a.ShowWaiting("waiting for " + route.URL.Host)
	defer stop()
	return route, route.Greet(c.Context())
}

const objectsHelp = `Objects come from Cloudflare's list if CLOUDFLARE_API_TOKEN is set, and
from the files names.txt and ids.txt in the working directory, one on each line.
CLASS.names.txt has the names of only one class.`

func newDownload(a *shell.App) *cobra.Command {
	c := &cobra.Command{Use: "download URL DIR", Args: shell.Exactly(2),
		Short: "Copy all data of a Worker from its old home into a directory",
		Long: `Copy the objects, D1 databases, KV namespaces and R2 buckets of the Wrangler file
from the Worker at URL into DIR. The Worker needs the route of "move init", and
DUMP_TOKEN has its secret.

` + objectsHelp + `

An item that fails stops no other. It is listed, and the exit code is 1. A second
run fetches only what the first has not. With --again it also fetches what has
changed since, so traffic needs to stop only for that last pass. Before it, run
"move pause", and wait: KV takes a minute or more to show a write everywhere.`,
		Example: fmt.Sprintf("  %[1]s move download https://shop.example.workers.dev data\n"+
			"  %[1]s move download https://shop.example.workers.dev data --again", a.Name)}
	f := addFlags(c)
	f.addOldHome(c)
	withoutFacets := addWithoutFacets(c)
	again := c.Flags().Bool("again", false, "check every item again, and fetch what has changed")

	c.RunE = func(c *cobra.Command, args []string) (err error) {
		p, err := f.readProject()
		if err != nil {
			return err
		}
		route, err := f.openRoute(a, c, args[0])
		if err != nil {
			return err
		}
		dir, err := movedir.Create(args[1])
		if err != nil {
			return err
		}
		defer func() { err = cmp.Or(err, dir.Close()) }()

		d := &download{report: newReport(a, "downloading"), project: p, route: route, dir: dir,
			concurrency: f.concurrency, withoutFacets: *withoutFacets}
		err = d.run(c.Context(), *again)
		d.stop()
		if err != nil {
			return fmt.Errorf("%w; to continue, run the command%s", err,
				choose(*again, " without --again", " again"))
		}
		return d.printResult(f.asJSON)
	}
	return c
}

func newUpload(a *shell.App) *cobra.Command {
	c := &cobra.Command{Use: "upload DIR", Args: shell.Exactly(1),
		Short: "Store a download in the cluster",
		Long: `Store the data of "move download" in the cluster. Do so before you deploy the
Worker there, so that no alarm or trigger runs on a part of the data.
Its classes are reserved for it, so no other Worker gets the objects.

An upload can be repeated. It writes and deletes only what has changed in the old
home. It never overwrites what a Worker has written in the cluster, unless you
pass --replace. After "move finish" it only adds what the cluster lacks.

Objects that have data and no name are listed in DIR/` + unnamedFile + `. Write a name
behind such a line, and the next upload gives the object that name.`,
		Example: "  " + a.Name + " move upload data"}
	f := addFlags(c)
	f.addCluster(c)
	u := new(upload)
	c.Flags().BoolVar(&u.replace, "replace", false,
		"also overwrite the items that have changed in the cluster; those changes are lost")
	c.Flags().BoolVar(&u.hold, "hold", false,
		"hold the objects' alarms until move finish or resume (default: only against dev)")

	c.RunE = func(c *cobra.Command, args []string) (err error) {
		if u.project, err = f.readProject(); err != nil {
			return err
		}
		if u.dir, err = movedir.Open(args[0]); err != nil {
			return err
		}
		defer func() { err = cmp.Or(err, u.dir.Close()) }()
		if u.cluster, err = f.cluster.Asker(c); err != nil {
			return err
		}
		defer u.cluster.Close()
		if u.project, err = f.readDeployedProject(c.Context(), u.cluster); err != nil {
			return err
		}

		u.isHoldGiven = c.Flags().Changed("hold")
		u.oldIDs.path = filepath.Join(args[0], pairsFile)
		u.report = newReport(a, "uploading")
		err = u.run(c.Context())
		u.stop()
		if err != nil {
			return fmt.Errorf("cannot upload %s: %w", cli.Shown(args[0]), err)
		}
		return u.printUpload(f.asJSON)
	}
	return c
}

func newCheck(a *shell.App) *cobra.Command {
	c := &cobra.Command{Use: "check URL [DIR]", Args: shell.Between(1, 2),
		Short: "Compare the old home with the cluster",
		Long: `Compare a digest of every item in the old home with one from the cluster, and name
the items that differ. The exit code is then 1. Nothing in the cluster changes.

Named objects get new IDs. So it also fails if a key or a name has the old ID of
one. ` + pairsFile + ` then has both IDs, in DIR or the working directory.

` + objectsHelp + `

It reads objects and databases into a temporary directory. With DIR, it brings
that download up to date instead, which transfers only what has changed.`,
		Example: "  " + a.Name + " move check https://shop.example.workers.dev"}
	f := addFlags(c)
	f.addOldHome(c)
	f.addCluster(c)
	withoutFacets := addWithoutFacets(c)
	accepts := c.Flags().Bool("accept-old-ids", false,
		"only warn about keys and names that contain a named object's old ID")

	c.RunE = func(c *cobra.Command, args []string) (err error) {
		u := &upload{onlyChecks: true}
		u.oldIDs.isAccepted = *accepts
		if u.project, err = f.readProject(); err != nil {
			return err
		}
		route, err := f.openRoute(a, c, args[0])
		if err != nil {
			return err
		}
		if u.cluster, err = f.cluster.Asker(c); err != nil {
			return err
		}
		defer u.cluster.Close()
		if u.project, err = f.readDeployedProject(c.Context(), u.cluster); err != nil {
			return err
		}

		if len(args) == 2 {
			u.oldIDs.path = filepath.Join(args[1], pairsFile)
			u.dir, err = movedir.Open(args[1])
		} else {
			var path string
			if path, err = os.MkdirTemp("", ".ringfence-*"); err != nil {
				return errors.Join(err, errors.New("set TMPDIR to a directory with room"))
			}
			defer os.RemoveAll(path)
			u.dir, err = movedir.Create(path)
		}
		if err != nil {
			return err
		}
		defer func() { err = cmp.Or(err, u.dir.Close()) }()

		d := &download{report: newReport(a, "reading the old home"), project: u.project,
			route: route, dir: u.dir, concurrency: f.concurrency, onlyDigests: len(args) == 1,
			withoutFacets: *withoutFacets}
		err = d.run(c.Context(), true)
		d.stop()
		if err == nil {
			u.report = newReport(a, "comparing")
			u.failures, u.failed = d.failures, d.failed
			err = u.run(c.Context())
			u.stop()
		}
		if err != nil {
			return fmt.Errorf("cannot check: %w", err)
		}
		return u.printCheck(c.Context(), f.project, f.asJSON)
	}
	return c
}

func choose(condition bool, yes, no string) string {
	if condition {
		return yes
	}
	return no
}

// joinWords returns "a, b and c".
func joinWords(words []string) string {
	if len(words) < 2 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:len(words)-1], ", ") + " and " + words[len(words)-1]
}
