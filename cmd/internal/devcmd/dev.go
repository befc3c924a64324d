package devcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor/host/tail"
	"github.com/ringfence/ringfence/cmd/internal/devcmd/dev"
	"github.com/ringfence/ringfence/cmd/internal/nodecmd"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/shell/contexts"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/cmd/internal/statuscmd"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/node/overlay"
	"github.com/ringfence/ringfence/transport/client"
)

// devDir keeps what `dev` needs between two sessions.
const devDir = ".ringfence"

// devOptions are the flags of `dev`.
type devOptions struct {
	context  string // the name of from.Token
	data     string
	watch    []string
	basePort int
	asJSON   bool
	web      nodecmd.WebFlags
	fetch    nodecmd.FetchFlag
	proxies  nodecmd.ProxiesFlag
	ai       nodecmd.AIFlags
	engine   shell.EngineFlags
	from     overlay.Config
	yes      bool

	configs []string
	env     string
	replays bool
	migrate bool
	project bool // there is a Workers project
}

// NewDev returns the command dev.
func NewDev(a *shell.App) *cobra.Command {
	var o devOptions
	c := &cobra.Command{
		Use:   "dev",
		Short: "Run the project in this directory, and reload it on changes",
		Long: `Run the project in this directory on one local node, and print each event as it
completes. Stored data survives reloads. If a build fails, the previous version
keeps running. Press Ctrl-C to stop.

A Workers project (a directory with a Wrangler file) is redeployed on each
change, without a restart. Its secrets come from .dev.vars, or from .env if that
file does not exist. Repeat --config to run several Workers together.
A Worker keeps the --engine of its last session, or with --from the cluster's.

A Go program is rebuilt and restarted on each change. Without a main package,
the node serves the built-in classes.

With --from, the node copies each object from a cluster when it is first called,
and deletes the copies on exit. The cluster is not modified, except by calls to
the classes and stores listed in --live. A bound Worker without a --config is
copied too, without its secrets.`,
		Args: shell.Exactly(0),
	}
	c.Flags().StringVar(&o.data, "data", devDir, "`directory` for the objects' data")
	c.Flags().StringSliceVar(&o.watch, "watch", nil,
		"additional `directories` to watch for Go files, recursively")
	c.Flags().IntVar(&o.basePort, "base-port", local.BasePort,
		"the node's first port; it also uses the next three; 0: any free ports")
	c.Flags().BoolVar(&o.asJSON, "json", false,
		"print events as JSON lines, and the rest on stderr")
	o.web.AddOrigins(c)
	o.fetch.Add(c)
	o.proxies.Add(c)
	o.ai.Add(c)
	o.engine.Add(c)
	o.addFrom(c)
	o.addProject(c)
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := errors.Join(nodecmd.CheckLocal(c, 1, o.basePort), o.web.CheckOrigins(c),
			o.fetch.Check(c), o.proxies.Check(c), o.ai.Check(c), o.engine.Check(c)); err != nil {
			return err
		}
		if _, err := a.Logger(c); err != nil {
			return err
		}
		for _, dir := range o.watch {
			if st, err := os.Stat(dir); err != nil || !st.IsDir() {
				return shell.Usagef(c, "--watch %s: no such directory", cli.Shown(dir))
			}
		}
		if err := o.checkProject(c); err != nil {
			return err
		}
		if err := o.checkFrom(c); err != nil {
			return err
		}
		shell.OutliveReaders()
		ctx, cancel := context.WithCancel(c.Context())
		defer cancel()
		nodecmd.EndWithGoRun(ctx, cancel)
		if o.hasTemporaryData(pipedKitPrefix) {
			return runDevForKit(ctx, a, &o, c.InOrStdin())
		}
		return runDev(ctx, a, &o)
	}
	return c
}

// developer runs the program of a directory for `dev`.
type developer struct {
	a       *shell.App
	o       *devOptions
	say     io.Writer // for people
	source  dev.Source
	watcher *dev.Watcher
	project *devProject // nil without a Workers project
	addrs   local.Addrs
	args    []string // of the program

	announced  bool // the user knows that the first build takes long
	introduced bool // the user knows how to reach the node

	running  *dev.Process    // nil if none runs
	starting <-chan struct{} // closed when it serves; nil once that was reported
	began    time.Time       // when its build began
	built    bool            // the program was built here
	workers  bool            // the program can run Workers
	file     os.FileInfo     // of the program, if it was built here
	tail     *statuscmd.Follower
	endTail  context.CancelFunc
}

func runDev(ctx context.Context, a *shell.App, o *devOptions) (err error) {
	unlock, err := lockDevDir(o.data)
	if err != nil {
		return err
	}
	defer unlock.Close()
	if o.session() {
		if err := os.RemoveAll(o.nodeDir()); err != nil { // of a session that was killed
			return err
		}
		defer func() { err = errors.Join(err, os.RemoveAll(o.nodeDir())) }()
	}
	addrs, err := local.Ports(1, o.basePort, true)
	if err != nil {
		return err
	}
	if !o.isOfTestKit() {
		withdraw := contexts.AnnounceDev(addrs[0].Listen)
		defer withdraw()
	}
	here, err := os.Getwd()
	if err != nil {
		return err
	}
	d := &developer{a: a, o: o, say: a.Out, addrs: addrs[0]}
	if o.asJSON {
		d.say = a.Err
	}
	bin, err := filepath.Abs(filepath.Join(o.data, "dev-program", filepath.Base(here)))
	if err != nil {
		return err
	}
	d.source = dev.Source{Package: ".", Program: bin}
	d.args = append(d.addrs.Args(o.nodeDir(), a.Level, o.web.Origins), o.fromArgs()...)
	d.args = append(d.args, "--drain-timeout=3s") // an open stream must not delay each restart
	if d.watcher, err = dev.Watch(here, o.watch); err != nil {
		return unwatched(err)
	}
	defer d.watcher.Close()
	if o.project {
		if d.project, err = newDevProject(o, d.say, d.addrs.Listen); err != nil {
			return err
		}
		defer d.project.watcher.Close()
	}
	cl, err := client.New(&client.Options{})
	if err != nil {
		return err
	}
	defer cl.Close()
	d.tail = &statuscmd.Follower{App: a, Asker: &shell.Asker{Conn: cl}, AsJSON: o.asJSON,
		Query: tail.Question{Wait: ops.TailWait}}
	defer d.stop()
	return d.run(ctx)
}

func unwatched(err error) error {
	return fmt.Errorf(
		"cannot watch the files: %w; on Linux, "+
			"raise fs.inotify.max_user_watches and max_user_instances", err)
}

// lockDevDir makes the directory and locks it. If it is new, Git ignores it.
func lockDevDir(dir string) (io.Closer, error) {
	if err := os.MkdirAll(filepath.Dir(filepath.Clean(dir)), 0o755); err != nil {
		return nil, err
	}
	if err := os.Mkdir(dir, 0o755); err == nil {
		if err := os.WriteFile(filepath.Join(dir, ".gitignore"), []byte("*\n"), 0o644); err != nil {
			return nil, err
		}
	} else if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	lock, err := vfs.Default.Lock(filepath.Join(dir, "dev.lock"))
	if err != nil {
		return nil, fmt.Errorf(
			"another `dev` uses directory %s: stop it, or choose another directory with --data: %w",
			dir, err)
	}
	return lock, nil
}
