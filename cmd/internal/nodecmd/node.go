package nodecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/cmd/internal/demo"
	"github.com/ringfence/ringfence/cmd/internal/runcheck"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/cmd/internal/shell/system"
	"github.com/ringfence/ringfence/cmd/internal/workers/preview"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/ring/util/sleep"
	"github.com/ringfence/ringfence/transport/peercred"
	"github.com/ringfence/ringfence/transport/secure"
)

// NewNode returns the command node.
func NewNode(a *shell.App) *cobra.Command {
	var f nodeFlags
	c := &cobra.Command{
		Use:   "node --data DIR",
		Short: "Run one node of a cluster",
		Long: `Run one node of a cluster. SIGTERM or SIGINT shuts it down gracefully: it hands
over its shards, and cancels the events that still run after --drain-timeout.
With --leave-on-stop, it first moves its replicas to other nodes. Before all
that, it keeps serving for --stop-delay. A second signal ends it at once.

Without --join, a node with an empty directory forms a single-node cluster. With
--join, it joins the cluster of the listed nodes, and never forms one alone. To
form a new cluster of several nodes, start all of them with --join and
--bootstrap-expect.

Beyond loopback, a node needs --tls. Run cert init once, copy its directory to
each machine, and pass that. The node then issues and renews its own certificate.`,
		Args: shell.Exactly(0),
	}
	f.add(c)
	c.RunE = func(c *cobra.Command, _ []string) error {
		system.ReapOrphans(c.Context())
		if err := configureNode(a, c, &f); err != nil {
			return err
		}
		defer exportSpans(f.cfg.Logger, f.workers.secrets)()
		if a.Workers != nil {
			defer a.Workers.Close()
		}
		return runNode(a, c, &f)
	}
	return c
}

// configureNode makes the node's configuration from its flags.
func configureNode(a *shell.App, c *cobra.Command, f *nodeFlags) error {
	shell.OutliveReaders()
	a.Err = newLogWriter(addPriorities(a.Err))
	log, err := a.Logger(c)
	if err != nil {
		return err
	}
	log = f.workers.redactLog(log)
	if err := f.check(c); err != nil {
		return err
	}
	if err := f.checkBootstrap(a, c); err != nil {
		return err
	}
	if err := f.workers.email.loadPassword(c); err != nil {
		return err
	}
	f.backup.Configure(&f.cfg)
	if f.cfg.Quarantine == 0 {
		f.cfg.Quarantine = time.Nanosecond // 0 means the default
	}
	if f.cfg.AdminToken, err = readToken(f.tokenFile); err != nil {
		return shell.Usagef(c, "cannot read the token for /v1/admin/: %v", err)
	}
	if i, err := os.Stat(f.tokenFile); err == nil && i.Mode().IsRegular() {
		f.cfg.AdminTokenFile = f.tokenFile // a pipe can be read only once
	}
	f.cfg.HTTP = HTTPAddr(f.cfg.HTTP, f.cfg.Listen)
	if !local.HasParent() && !peercred.IsWaived() {
		if err := checkLocalUsers(&f.cfg, peercred.Supported()); err != nil {
			return err
		}
	}
	f.cfg.Logger, f.cfg.Authorize = log, a.Program.Authorize
	wired := wiring.ConfigOf(&f.cfg)
	wired.IsDevelopment = f.workers.under != ""
	f.cfg.ReplicasSet, f.cfg.ShardsSet = c.Flags().Changed("replicas"), c.Flags().Changed("shards")
	if len(f.from.Servers) > 0 {
		wired.From = &f.from
		// Calls of these classes go to the cluster.
		a.Classes = slices.DeleteFunc(a.Classes, func(c actor.Class) bool {
			return slices.Contains(f.from.Live, c.Name())
		})
	}
	if f.controlled {
		k := demo.NewControl(a.Out)
		wired.Switch, a.Classes = &k.Net, append(slices.Clone(a.Classes), k.Class())
		go k.Run(c.InOrStdin())
	}
	f.cfg.Origins = f.web.Origins
	wired.Described = describeClasses(a)
	wired.Stock = shell.StockNames(a.Program.Classes)
	f.web.tls = f.cfg.TLS
	f.web.insecure = f.cfg.Insecure
	f.web.https.consoleHost, f.web.https.data = f.cfg.ConsoleHost, f.cfg.Data
	if f.web.https.directory != "" && (f.workers.under == "dev" || wired.From != nil) {
		return shell.Usagef(c, "dev orders no certificates: leave --acme out")
	}
	if a.Workers = f.workers.start(log, f.from); a.Workers == nil {
		return nil
	}
	wired.Workers = a.Workers.Follower()
	wired.Bundler = a.Workers
	return nil
}

// HTTPAddr returns the address for HTTP: the given one, none for "off", or two ports after
// --listen. If --listen is invalid, node.New reports it.
func HTTPAddr(given, listen string) string {
	switch given {
	case "off":
		return ""
	case "":
	default:
		return given
	}
	h, p, err := net.SplitHostPort(listen)
	port, atoiErr := strconv.Atoi(p)
	if err != nil || atoiErr != nil {
		return ""
	}
	if port != 0 {
		port += local.HTTPOffset
	}
	return net.JoinHostPort(h, strconv.Itoa(port))
}

// runNode runs a node, and starts the command again if that lets it rebuild its directory.
func runNode(a *shell.App, c *cobra.Command, f *nodeFlags) error {
	log := f.cfg.Logger
	err := runNodeOnce(a, c, f)
	if errors.Is(err, node.ErrRebuild) && c.Context().Err() == nil {
		log.Error("the node has stopped, and starts again", "component", "node", "error", err)
		restart(log)
	}
	return err
}

func runNodeOnce(a *shell.App, c *cobra.Command, f *nodeFlags) error {
	cfg := f.cfg
	wired := wiring.ConfigOf(&cfg)
	delay := newStopDelay(f.delay, cfg.Logger)
	wired.Unready, wired.Linger = delay.announced, delay.announce
	ctx, cancel := delay.extend(c.Context())
	defer cancel()
	tuneCollector(ctx, a.Workers != nil)
	stopped := make(chan struct{})
	defer close(stopped)
	liftLimit := limitStop(ctx.Done(), &f.cfg)
	defer liftLimit()
	closeLMTP, err := f.workers.mail.listen(a, cfg.Data)
	if err != nil {
		return err
	}
	defer closeLMTP()
	port, err := openWeb(a, f.web, cfg.Logger)
	if err != nil {
		return err
	}
	defer port.hold()()
	if port != nil {
		wired.Certificates, wired.WebMetrics = port.describeSites, port.metrics
		wired.CheckWeb, port.consoleHost = port.check, cfg.ConsoleHost
		port.hasProxy = c.Flags().Changed("trusted-proxies")
	}
	if port != nil && a.Workers != nil {
		a.Workers.Follower().AnnounceWeb(port.formatURL(cmp.Or(cfg.ConsoleHost, "localhost")))
		if cfg.ConsoleHost != "" {
			a.Workers.Follower().AnnounceConsole(port.formatURL(cfg.ConsoleHost))
		}
	}
	followAddress(c.Context(), &cfg)
	classes, previews := a.Classes, preview.New()
	guard := runcheck.NewGuard()
	if a.Workers != nil {
		classes = append(slices.Clip(classes), a.Workers.Classes()...)
		wired.Preview = previews
		wired.RunGuard = guard
	}
	var n *node.Node
	wired.JoinSettings = func() ([]byte, error) { return encodeJoinSettings(a, c, f, n) }
	cfg.Interrupt = c.Context().Done()
	n, err = node.New(cfg, classes...)
	if errors.Is(err, context.Canceled) && c.Context().Err() != nil {
		return port.close()
	} else if err != nil {
		return errors.Join(err, port.close())
	}

	parts := wiring.Of(n)
	if cfg.LeaveOnStop { // the leave has no time limit while replicas move
		liftLimit()
		defer limitStop(parts.Stopping(), &f.cfg)()
	}
	if a.Workers != nil {
		a.Workers.Node(n.Client(), parts.Tail())
		a.Workers.AvoidCluster(parts.CopiedFrom())
		a.Workers.SetClockCheck(parts.ClockIsFar)
		a.Workers.SetUpgradeCheck(func() error { return parts.CheckFormat(ring.Format080) })
		defer startGuard(ctx, a, guard, f, n)()
		defer runPreviews(ctx, a, previews, f, n.LocalAddr())()
	}
	if port != nil {
		port.events = parts.Tail()
		port.delay = delay
	}
	if port != nil && cfg.LeaveOnStop {
		port.leaveEnded = parts.Stopping()
	}
	if port != nil && cfg.ConsoleHost != "" {
		port.console = parts.Console()
		if a.Workers != nil {
			api, stop := a.Workers.ServeWrangler(parts)
			defer stop()
			port.console = addWranglerAPI(api, port.console)
			parts.Tokens().SetAPI(port.formatURL(cfg.ConsoleHost) + "/client/v4")
		}
	}
	go func() {
		select {
		case <-n.Serving():
			delay.hasServed.Store(true)
			go delay.watchLeave(ctx, n.ID(), parts.Ring)
			fmt.Fprintf(a.Out, "serving at %s\n", n.Addr())
			if a.Serving != nil {
				a.Serving()
			}
		case <-stopped:
			return
		}
		select {
		case <-n.Ready():
			if err := system.NotifyReady(); err != nil {
				cfg.Logger.Warn("cannot notify systemd that the node is ready",
					"component", "node", "error", err)
			}
		case <-stopped:
		}
	}()

	afterEmail, stopEmail := f.workers.mail.start(ctx, a, cfg.DrainTimeout)
	defer stopEmail()
	return port.beside(afterEmail, n, parts.Ring, cfg.DrainTimeout)
}

// limitStop ends the process if a stop takes too long after it begins, unless lift is called first.
func limitStop(begins <-chan struct{}, cfg *node.Config) (lift func()) {
	lifted, lift := context.WithCancel(context.Background())
	limit := cfg.DrainTimeout + local.StopLimit
	go func() {
		select {
		case <-begins:
		case <-lifted.Done():
		}
		if sleep.For(lifted, limit) == nil {
			cfg.Logger.Error("the node did not stop in time; exiting",
				"component", "node", "limit", limit, "data", cfg.Data)
			os.Exit(shell.ExitError)
		}
	}()
	return lift
}

// readToken reads the operators' token from a file, or else from the environment; "" without one.
func readToken(file string) (string, error) {
	if file == "" {
		token, given := os.LookupEnv(shell.TokenEnv)
		if token = strings.TrimSpace(token); given && token == "" {
			return "", errors.New(shell.TokenEnv + " is empty: set it to the token, or unset it")
		}
		return token, nil
	}
	return secure.ReadToken(file)
}
