package cmd

import (
	"os"
	"runtime/debug"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/local"
	"github.com/ringfence/ringfence/node"
)

func (a *app) gatewayCommand() *cobra.Command {
	var f clientFlags
	var web webFlags
	var probes probeFlags
	var workers workersFlags
	var drain time.Duration
	c := &cobra.Command{
		Use:   "gateway --server HOST:PORT,… --web HOST:PORT",
		Short: "Run a stateless HTTP and WebSocket gateway",
		Long: `Run a stateless gateway that serves the web port: HTTP and WebSocket calls at
/v1/, and the application's pages.

The gateway discovers the cluster from the nodes in --server, and waits if it is
not up yet. WebSockets stay open while nodes join and leave. Use --http to serve
health probes and metrics.`,
		Args: exactly(0),
	}
	f.addServers(c)
	web.add(c, local.Addr(local.BasePort+local.WebOffset))
	probes.add(c)
	workers.add(c)
	c.Flags().DurationVar(&drain, "drain-timeout", node.DefaultDrainTimeout,
		"time limit for requests in flight when the gateway stops")
	c.RunE = func(c *cobra.Command, _ []string) error {
		outliveReaders()
		a.err = newLogWriter(a.err)
		log, err := a.logger(c)
		if err != nil {
			return err
		}
		log = workers.redactLog(log)
		if err := f.checkServers(c); err != nil {
			return err
		}
		if err := web.check(c); err != nil {
			return err
		}
		if err := probes.check(c); err != nil {
			return err
		}
		if err := workers.check(c); err != nil {
			return err
		}
		if os.Getenv("GOGC") == "" {
			debug.SetGCPercent(gcPercent)
		}
		defer exportSpans(log, workers.secrets)()
		web.tls = f.tls
		port, err := a.openWeb(web, log)
		if err != nil {
			return err
		}
		if a.workers = workers.start(log, node.From{}); a.workers != nil {
			defer a.workers.Close()
		}
		return port.serveWithProbes(c.Context(), probes, f.servers, drain, log)
	}
	return c
}
