package nodecmd

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor/workers/email"
	"github.com/ringfence/ringfence/cmd/internal/shell"
	"github.com/ringfence/ringfence/cmd/internal/shell/cli"
	"github.com/ringfence/ringfence/cmd/internal/workers/mail"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/transport/ports"
)

// emailGrace is how long a stop waits for email handlers, before the rest of the process drains. It
// must stay well below local.StopLimit.
const emailGrace = 4 * time.Second

// emailService connects a node or gateway to the mail servers. Its zero value does nothing.
type emailService struct {
	domains email.Domains
	relay   *mail.Relay  // nil without --email-relay
	server  *mail.Server // nil without --lmtp
	addr    string
	ln      net.Listener // set by listen
}

func newEmailService(f *emailFlags, log *slog.Logger) emailService {
	s := emailService{domains: f.domains, addr: f.lmtp}
	if f.relay != nil {
		s.relay = mail.NewRelay(*f.relay, log)
	}
	if f.lmtp != "" {
		s.server = &mail.Server{Domains: f.domains, Peers: f.peers, Logger: log}
	}
	return s
}

// sender returns the relay, or a nil interface.
func (s *emailService) sender() email.Relay {
	if s.relay == nil {
		return nil
	}
	return s.relay
}

func (s *emailService) status() ops.WorkersEmail {
	status := ops.WorkersEmail{Domains: strings.Join(s.domains, ",")}
	if s.relay != nil {
		s.relay.Describe(&status)
	}
	if s.server != nil {
		s.server.Describe(&status)
	}
	return status
}

// listen opens the port of --lmtp, and keeps the sockets of Workers away from it. Large messages
// will be in dir.
func (s *emailService) listen(a *shell.App, dir string) (closePort func(), err error) {
	if s.server == nil {
		return func() {}, nil
	}
	if s.ln, err = net.Listen("tcp", s.addr); err != nil {
		return nil, fmt.Errorf("--lmtp %s: %w", cli.Shown(s.addr), err)
	}

	s.server.Dir = dir
	s.server.Meter = a.Workers.Follower().Meter()
	a.Workers.Follower().AnnounceLMTP(s.domains)
	release := ports.Hold(s.ln.Addr().String())
	return func() {
		s.ln.Close()
		release()
	}, nil
}

// start runs the service until ctx ends or stop is called. The rest of the process must run until
// after ends: handlers need its client, and one that is cut off gets its message twice.
func (s *emailService) start(ctx context.Context, a *shell.App,
	drainTime time.Duration) (after context.Context, stop func()) {
	var running sync.WaitGroup
	ctx, cancel := context.WithCancel(ctx)
	stop = func() {
		cancel()
		running.Wait()
	}
	if s.relay != nil {
		running.Go(func() { s.relay.Watch(ctx) })
	}
	if s.server == nil {
		return ctx, stop
	}

	fmt.Fprintf(a.Out, "LMTP at %s\n", s.ln.Addr())
	after, end := context.WithCancel(context.WithoutCancel(ctx))
	running.Go(func() {
		defer end()
		s.server.Serve(ctx, s.ln, a.Workers, min(emailGrace, drainTime))
	})
	return after, stop
}
