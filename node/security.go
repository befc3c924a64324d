package node

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringfence/ringfence/ring/gossip"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/secure"
	"github.com/ringfence/ringfence/transport/tcp"
)

// security encrypts a node's connections, or leaves them plain without --tls.
type security struct {
	cfg   *Config
	log   *slog.Logger
	files *secure.Files // nil without --tls
	site  *secure.Site  // nil without --http-tls
	token *secure.Token // nil without Config.AdminTokenFile
}

// openSecurity reads the certificates and the token that c names.
func openSecurity(c *Config) (s security, err error) {
	s = security{cfg: c, log: component(c.Logger, "security")}
	if c.HTTPTLS != "" {
		if s.site, err = secure.OpenSite(secure.KindHTTP, c.HTTPTLS, s.log); err != nil {
			return s, fmt.Errorf("--http-tls: %w", err)
		}
	}
	if c.AdminTokenFile != "" {
		if s.token, err = secure.OpenToken(c.AdminTokenFile, s.log); err != nil {
			return s, fmt.Errorf("--admin-token-file: %w", err)
		}
	}
	if c.TLS == "" {
		c.warnOfUnknownUsers(s.log)
		return s, c.checkClosed()
	}
	f, err := secure.OpenForNode(c.TLS, cmp.Or(c.TLSLifetime, secure.DefaultLifetime), s.log)
	if err != nil {
		return s, fmt.Errorf("--tls %s: %w", c.TLS, err)
	}
	if id := f.Identity(); id.Role != tcp.RoleNode {
		return s, fmt.Errorf(
			"--tls %s: the certificate %s has the role %s; a node needs the role "+
				"%s: ringfence cert issue node NAME", c.TLS, id, id.Role, tcp.RoleNode)
	}
	s.files = f
	return s, nil
}

// connections returns the TLS layer for transport/tcp, or nil without --tls.
func (s *security) connections() tcp.Security {
	if s.files == nil {
		return nil
	}
	return s.files
}

// listener is connections for the --listen address, which also accepts tokens.
func (s *security) listener(enrol secure.Enroller) tcp.Security {
	if s.cfg.checksUsers() {
		return ownUser{}
	}
	if s.files == nil {
		return nil
	}
	return s.files.WithEnrolment(enrol)
}

// expires returns a function that reports when the node's certificate expires, or nil without
// --tls.
func (s *security) expires() func() time.Time {
	if s.files == nil {
		return nil
	}
	return s.files.Expires
}

// states returns the states of all certificates and tokens of the process.
func (s *security) states() []secure.State {
	all := slices.Concat(s.files.States(), s.site.States(), s.token.States())
	if s.cfg.wired().Certificates != nil {
		all = append(all, s.cfg.wired().Certificates()...)
	}
	return all
}

// watch follows the files, and warns of them, until ctx ends.
func (s *security) watch(ctx context.Context) {
	var wg sync.WaitGroup
	wg.Go(func() { s.files.Watch(ctx) })
	wg.Go(func() { s.site.Watch(ctx) })
	wg.Go(func() { s.token.Watch(ctx) })
	wg.Wait()
}

// adminToken returns a function for the newest token, or nil if the token cannot change.
func (s *security) adminToken() func() string {
	if s.token == nil {
		return nil
	}
	return s.token.Secret
}

// gossip returns the gossip transport, or nil for TCP and UDP.
func (s *security) gossip() (memberlist.NodeAwareTransport, error) {
	if s.files == nil {
		return s.cfg.gossip()
	}
	ln, err := s.cfg.listenAt("--gossip", s.cfg.Gossip)
	if err != nil {
		return nil, err
	}
	return gossip.OverConnections(gossip.Connections{
		Listener: ln,
		Accept:   s.accept,
		Dial:     s.dial,
		Logger:   s.log,
	}), nil
}

func (s *security) accept(raw net.Conn) (net.Conn, error) {
	tcp.TuneMember(raw)
	nc, who, err := s.files.Server(raw)
	if err == nil && who.Role != tcp.RoleNode {
		err = transport.Refuse(transport.CodeUntrusted,
			"only nodes may gossip, and %s/%s is not a node", who.Role, who.Name)
	}
	return nc, err
}

func (s *security) dial(ctx context.Context, addr string) (net.Conn, error) {
	dial := s.cfg.dial()
	if dial == nil {
		dial = func(ctx context.Context, addr string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", addr)
		}
	}
	raw, err := dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	tcp.TuneMember(raw)
	if end, ok := ctx.Deadline(); ok {
		_ = raw.SetDeadline(end)
	}
	stop := context.AfterFunc(ctx, func() { _ = raw.Close() }) // gossip's Shutdown waits for dials
	nc, _, err := s.files.Client(raw)
	if !stop() {
		err = context.Cause(ctx)
	}
	if err != nil {
		_ = raw.Close()
		return nil, fmt.Errorf("%s: %w", addr, err)
	}
	_ = raw.SetDeadline(time.Time{})
	return nc, nil
}
