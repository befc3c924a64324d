package nodecmd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/node"
	"github.com/ringfence/ringfence/node/admin"
	"github.com/ringfence/ringfence/transport/ports"
	"github.com/ringfence/ringfence/transport/secure"
)

// probeFlags are the flags of a gateway's port for probes and metrics. The port is off by default:
// any default address could be taken on the machine of a gateway that runs today.
type probeFlags struct{ addr, secure string }

func (f *probeFlags) add(c *cobra.Command) {
	c.Flags().StringVar(&f.addr, "http", "off", "`address` for /healthz, /readyz and /metrics")
	c.Flags().StringVar(&f.secure, "http-tls", "",
		"`directory` with tls.crt and tls.key, to serve HTTPS on --http")
}

func (f *probeFlags) off() bool { return f.addr == "off" || f.addr == "" }

func (f *probeFlags) check(c *cobra.Command) error {
	if f.off() && f.secure != "" {
		return shell.Usagef(c, "--http-tls needs --http")
	}
	return nil
}

// listen opens the port. site is nil without TLS.
func (f *probeFlags) listen(log *slog.Logger) (ln net.Listener, site *secure.Site, err error) {
	if f.secure != "" {
		if site, err = secure.OpenSite(secure.KindHTTP, f.secure, log); err != nil {
			return nil, nil, fmt.Errorf("--http-tls: %w", err)
		}
	}
	if ln, err = net.Listen("tcp", f.addr); err != nil {
		return nil, nil, fmt.Errorf("--http %s: %w", cli.Shown(f.addr), err)
	}
	return ln, site, nil
}

// serveWithProbes is serve for a gateway. Its probes answer until the last request has ended.
func (p *WebPort) serveWithProbes(ctx context.Context, f probeFlags, servers []string,
	grace time.Duration, log *slog.Logger) error {
	if f.off() {
		return p.serve(ctx, servers, grace)
	}
	log = log.With("component", "admin")
	ln, site, err := f.listen(log)
	if err != nil {
		return errors.Join(err, p.close())
	}
	defer ports.Hold(ln.Addr().String())()
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	g := &admin.Gateway{Version: node.Version, Client: p.client.Load, Web: p.metrics,
		TLS: site.Config(), Draining: ctx.Done(), Unready: p.delay.announced, Logger: log,
		Certificates: func() []secure.State { return append(p.certificates(), site.States()...) }}
	if p.a.Workers != nil {
		g.Workers = p.a.Workers.Follower()
	}
	wg.Go(func() { site.Watch(ctx) })
	probing, stop := context.WithCancel(context.WithoutCancel(ctx))
	ended := make(chan error, 1)
	go func() {
		defer cancel()
		ended <- g.Serve(probing, ln)
	}()
	err = p.serve(ctx, servers, grace)
	stop()
	return errors.Join(err, <-ended)
}
