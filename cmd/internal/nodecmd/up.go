package nodecmd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/backupcmd"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/hook"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/node/ops"
)

// NewUp returns the command up.
func NewUp(a *shell.App) *cobra.Command {
	o := local.Options{Web: true}
	var web WebFlags
	var backup backupcmd.Flags
	var fetch FetchFlag
	var proxies ProxiesFlag
	var nodeJS shell.NodeJSFlag
	var ai AIFlags
	var email emailFlags
	var encrypt bool
	var timing string
	c := &cobra.Command{
		Use:   "up",
		Short: "Run a local cluster in the foreground",
		Long: `Run a local cluster in the foreground, and print how to call it. Press Ctrl-C to
stop.

Each node is a separate process. Without --data, all data is deleted on exit.`,
		Args: shell.Exactly(0),
	}
	c.Flags().IntVar(&o.Nodes, "nodes", 3, "number of nodes")
	c.Flags().StringVar(&o.Dir, "data", "",
		"`directory` for the nodes' data (default: a temporary one)")
	c.Flags().IntVar(
		&o.BasePort, "base-port", local.BasePort,
		"first port of the first node; each further node adds 10; 0: any free ports",
	)
	c.Flags().BoolVar(&encrypt, "tls", false,
		"encrypt all connections, with generated certificates")
	c.Flags().StringVar(&timing, "timing", "",
		"lan, or slow for a busy machine; fixed when the cluster forms (default lan)")
	web.AddOrigins(c)
	backup.Add(c)
	fetch.Add(c)
	proxies.Add(c)
	ai.Add(c)
	email.add(c)
	nodeJS.Add(c)
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := errors.Join(CheckLocal(c, o.Nodes, o.BasePort),
			web.CheckOrigins(c), backup.Check(c), fetch.Check(c), proxies.Check(c), ai.Check(c),
			nodeJS.Check(c), email.check(c), email.loadPassword(c)); err != nil {
			return err
		}
		if _, err := a.Logger(c); err != nil {
			return err
		}
		switch timing {
		case "":
		case "lan", "slow":
			o.Flags = []string{"--timing", timing}
		default:
			return shell.Usagef(c, "--timing %s: want lan or slow", timing)
		}
		o.Flags = slices.Concat(o.Flags, UnderArgs("up"), backup.Args())
		if hook.Workers != nil {
			forAll, forFirst := email.args()
			o.FirstFlags = forFirst
			o.Flags = slices.Concat(o.Flags, []string{"--workers"}, fetch.Args(), ai.Args(),
				proxies.Args(), nodeJS.Args(), forAll)
		} else if email.domains != nil {
			return fmt.Errorf("--email-domains: %w", hook.ErrNotLinked)
		} else if ai.Server != nil {
			return fmt.Errorf("--ai-server: %w", hook.ErrNotLinked)
		} else if fetch.Rules != nil {
			return fmt.Errorf("--fetch-allow: %w", hook.ErrNotLinked)
		}
		shell.OutliveReaders()
		o.Level, o.Log, o.Origins = a.Level, a.Err, web.Origins
		if encrypt {
			o.Issue = issueLocal
		}
		l, err := local.Start(o)
		if err != nil {
			return err
		}
		ctx, cancel := context.WithCancel(c.Context())
		defer cancel()
		EndWithGoRun(ctx, cancel)
		err = runLocal(ctx, a, l, o.Dir == "")
		hurry, ignore := shell.UntilStopped() // a second signal kills the nodes
		defer ignore()
		return errors.Join(err, l.Stop(hurry))
	}
	return c
}

// maxLocal is the maximum number of nodes of a local cluster.
const maxLocal = 32

// CheckLocal checks the number of nodes and the first port of a cluster on this machine.
func CheckLocal(c *cobra.Command, nodes, port int) error {
	switch {
	case nodes < 1 || nodes > maxLocal:
		return shell.Usagef(c, "%d nodes: want 1 to %d on one host", nodes, maxLocal)
	case port < 0 || port+local.PortStep*nodes > 65535:
		return shell.Usagef(c, "--base-port %d: want 1 to %d, or 0 for any free ports", port,
			65535-local.PortStep*nodes)
	}
	return nil
}

// runLocal prints the cluster's table once it serves, and returns when ctx ends or the last node
// has ended.
func runLocal(ctx context.Context, a *shell.App, l *local.Cluster, isTemporary bool) error {
	status, err := l.WaitServing(ctx)
	if err != nil {
		if ctx.Err() != nil {
			return nil // The user stopped the cluster while it started. That is not an error.
		}
		return err
	}
	if err := writeLocal(a, l, status); err != nil {
		return err
	}
	if isTemporary {
		fmt.Fprintln(a.Out, "\nAll data is deleted at exit. To keep it, pass --data DIR.")
	}
	for left := l.Nodes; left > 0; {
		select {
		case <-ctx.Done():
			return nil
		case c := <-l.Exits:
			left--
			l.Logf(
				"ringfence: node %d (pid %d) ended: %s; %d of %d nodes are still running",
				c.Number, c.PID(),
				c.HowEnded(), left, l.Nodes,
			)
		}
	}
	return errors.New("every node has ended")
}

func writeLocal(a *shell.App, l *local.Cluster, s *ops.Status) error {
	ids := map[string]string{}
	for _, n := range s.Nodes {
		ids[n.Addr] = n.ID
	}
	t := tabwriter.NewWriter(a.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "NODE\tID\tLISTEN\tGOSSIP\tPID\tDATA")
	for _, c := range l.All {
		fmt.Fprintf(
			t, "%d\t%s\t%s\t%s\t%d\t%s\n", c.Number, ids[c.Listen], c.Listen,
			c.Gossip, c.PID(), c.Dir,
		)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	self, server := Invocation(a.Name), ""
	if !shell.ReachesByDefault(l.All[0].Listen) {
		server = " --server " + strings.Join(l.Servers(), ",")
	}
	last := l.All[len(l.All)-1].Listen
	if l.TLS != "" {
		server, last = server+" --tls "+l.TLS, last+" --tls "+l.TLS
	}
	curl, pages := "", ""
	if web := webAddr(l); web != "" {
		if !slices.Contains(a.Program.HiddenStock(), "Counter") {
			curl = "  curl -d 1 " + web + "/v1/objects/Counter/hello/Increment\n"
		}
		if a.Program.Web != nil {
			pages = "\nThe application's pages: http://" + web + "/"
		}
	}
	_, err := fmt.Fprintf(a.Out, `
cluster %s serves: %s, %d shards, epoch %d. Ctrl-C stops it.
Console: http://%[8]s/ui/
Health and metrics of node 1: http://%[8]s/metrics%[10]s

From another terminal:
  %[5]s call Counter/hello Increment 1%[6]s
%[9]s  %[5]s call Counter/hello Get --server %[7]s
  %[5]s status%[6]s
`, s.Cluster, shell.Plural(l.Nodes, "node"), s.Shards, s.Epoch, self, server, last,
		l.All[0].HTTP, curl, pages)
	return err
}

// webAddr returns the first node's web address, or "" if no node has one.
func webAddr(l *local.Cluster) string {
	for _, c := range l.All {
		if _, port, err := net.SplitHostPort(c.Web); err == nil {
			return "localhost:" + port
		}
	}
	return ""
}

// UnderGoRun reports whether `go run` started this program.
func UnderGoRun() bool {
	exe, err := os.Executable()
	return err == nil && builtByGoRun(exe)
}

// EndWithGoRun calls end when the `go run` that started this program has ended. A SIGTERM ends only
// `go run`, and the user would not know which process to stop.
func EndWithGoRun(ctx context.Context, end func()) {
	if UnderGoRun() {
		go local.WatchParent(ctx, os.Getppid(), end)
	}
}

var cacheDir = regexp.MustCompile(`^[0-9a-f]{64}-d$`)

// builtByGoRun knows the two places where `go run` puts programs: …/go-build123/b001/exe/NAME, and
// HASH-d/NAME in the build cache.
func builtByGoRun(exe string) bool {
	dir := filepath.Dir(exe)
	fresh := filepath.Base(dir) == "exe" &&
		strings.Contains(dir, string(filepath.Separator)+"go-build")
	return fresh || cacheDir.MatchString(filepath.Base(dir))
}

// Invocation returns the command that started this program, so that the user can type it again.
// After `go run` the program is a temporary file, so the name comes from the package that it was
// built from.
func Invocation(name string) string {
	if UnderGoRun() {
		if info, ok := debug.ReadBuildInfo(); ok && info.Path != "command-line-arguments" {
			rel, inside := strings.CutPrefix(info.Path, info.Main.Path+"/")
			if st, err := os.Stat(rel); inside && err == nil && st.IsDir() {
				return "go run ./" + rel
			}
			return "go run " + info.Path
		}
		if exe, err := os.Executable(); err == nil {
			return exe
		}
	}
	if strings.ContainsRune(os.Args[0], filepath.Separator) {
		return os.Args[0]
	}
	return name
}
