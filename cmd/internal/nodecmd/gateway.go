package nodecmd

import (
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/local"
	"github.com/ringfence/ringfence/node/access"
	"github.com/ringfence/ringfence/node/overlay"
	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/transport/secure"
)

// NewGateway returns the command gateway.
func NewGateway(a *shell.App) *cobra.Command {
	var f shell.ClientFlags
	var web WebFlags
	var probes probeFlags
	var workers workersFlags
	var delay stopDelayFlag
	var drain time.Duration
	c := &cobra.Command{
		Use:   "gateway --server HOST:PORT,… --web HOST:PORT",
		Short: "Run a stateless HTTP and WebSocket gateway",
		Long: `Run a stateless gateway that serves the web port: HTTP and WebSocket calls at
/v1/, and the application's pages.

The gateway discovers the cluster from the nodes in --server, and waits if it is
not up yet. WebSockets stay open while nodes join and leave. Use --http to serve
health probes and metrics.`,
		Args: shell.Exactly(0),
	}
	f.AddAddresses(c)
	web.add(c, local.Addr(local.BasePort+local.WebOffset))
	probes.add(c)
	workers.add(c)
	c.Flags().DurationVar(&drain, "drain-timeout", wiring.DefaultDrainTimeout,
		"time limit for requests in flight when the gateway stops")
	delay.add(c)
	c.RunE = func(c *cobra.Command, _ []string) error {
		shell.OutliveReaders()
		a.Err = newLogWriter(a.Err)
		log, err := a.Logger(c)
		if err != nil {
			return err
		}
		log = workers.redactLog(log)
		if err := f.CheckServers(c); err != nil {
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
		if err := delay.check(c); err != nil {
			return err
		}
		if err := workers.email.loadPassword(c); err != nil {
			return err
		}
		if err := checkGatewayRole(f.TLS); err != nil {
			return err
		}
		tuneCollector(c.Context(), workers.on)
		defer exportSpans(log, workers.secrets)()
		web.tls = f.TLS
		if a.Workers = workers.start(log, overlay.Config{}); a.Workers != nil {
			defer a.Workers.Close()
		}
		closeLMTP, err := workers.mail.listen(a, os.TempDir())
		if err != nil {
			return err
		}
		defer closeLMTP()
		port, err := openWeb(a, web, log)
		if err != nil {
			return err
		}
		defer port.hold()()

		port.delay = newStopDelay(delay, log)
		ctx, cancel := port.delay.extend(c.Context())
		defer cancel()
		ctx, stopEmail := workers.mail.start(ctx, a, drain)
		defer stopEmail()
		return port.serveWithProbes(ctx, probes, f.Servers, drain, log)
	}
	return c
}

// checkGatewayRole refuses a certificate with which the nodes would refuse every visitor's call.
func checkGatewayRole(dir string) error {
	if dir == "" {
		return nil
	}
	// The client reports unreadable files, and waits for them.
	files, err := secure.Open(dir, nil)
	if err == nil && !access.ActsForUsers(files.Identity().Role) {
		return fmt.Errorf("cannot serve visitors: a certificate with the role %s may not act for "+
			"users; pass one from `ringfence cert issue gateway NAME` with --tls",
			files.Identity().Role)
	}
	return nil
}
