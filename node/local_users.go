package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"

	"github.com/ringfence/ringfence/node/wiring"
	"github.com/ringfence/ringfence/ring/util/hedge"
	"github.com/ringfence/ringfence/transport"
	"github.com/ringfence/ringfence/transport/peercred"
	"github.com/ringfence/ringfence/transport/tcp"
)

// checksUsers reports whether the node's connections are plain, and only for its own user and root.
func (c *Config) checksUsers() bool {
	return c.TLS == "" && !c.Insecure && c.wired().Machine == nil
}

// admitsOtherUsers reports whether every user of this machine counts as the node's own.
func (c *Config) admitsOtherUsers() bool { return c.Insecure || peercred.Supported() != nil }

// warnOfUnknownUsers warns of plain ports on a system that cannot tell its users apart.
func (c *Config) warnOfUnknownUsers(log *slog.Logger) {
	if err := peercred.Supported(); err != nil && c.checksUsers() && !c.wired().IsDevelopment {
		log.Warn("other users of this machine can read and change all data", "error", err,
			"advice", "start all nodes with --tls")
	}
}

// ownUser keeps other users of this machine out of plain connections, in both directions. They
// could otherwise read and change the data that the data directory's mode keeps from them. It
// implements tcp.Security and gossip.Guard.
type ownUser struct{}

func (ownUser) CheckAccepted(nc net.Conn) error { return explainUser(peercred.CheckAccepted(nc)) }

func (ownUser) CheckPacket(from, to net.Addr) error {
	return explainUser(peercred.CheckPacket(from, to))
}

func (ownUser) CheckDialed(nc net.Conn) error {
	if at, ok := nc.RemoteAddr().(*net.TCPAddr); ok && !at.IP.IsLoopback() {
		return nil // the operator has named another machine
	}
	if err := peercred.CheckDialed(nc); err != nil {
		return fmt.Errorf("cannot trust %s: %w; run all nodes as one user, or start them with "+
			"--tls, or with --insecure", nc.RemoteAddr(), err)
	}
	return nil
}

func (u ownUser) Server(nc net.Conn) (net.Conn, tcp.Principal, error) {
	if tcp.IsPipe(nc) {
		return nc, tcp.Principal{}, nil
	}
	return nc, tcp.Principal{}, u.CheckAccepted(nc)
}

func (u ownUser) Client(nc net.Conn) (net.Conn, tcp.Principal, error) {
	return nc, tcp.Principal{}, u.CheckDialed(nc)
}

// explainUser turns an error of package peercred into the refusal that the peer gets.
func explainUser(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, peercred.ErrHungUp): // nobody reads a refusal, and no setting would help
		return io.EOF
	case !errors.Is(err, peercred.ErrStranger):
		return transport.Refuse(transport.CodeBusy, "%v", err)
	}
	return transport.Refuse(transport.CodeUntrusted, "cannot serve this connection without TLS: "+
		"%v; connect as the node's user or root, or start it with %s=1, which admits all users; "+
		"the command node also takes --insecure, or --tls, with which others can get tokens",
		err, wiring.InsecureEnv)
}

// dialMember is dial for the nodes of this cluster.
func (c *Config) dialMember() func(ctx context.Context, addr string) (net.Conn, error) {
	dial := c.dial()
	if !c.checksUsers() {
		return dial
	}
	if dial == nil {
		dial = hedge.Dial
	}

	return func(ctx context.Context, addr string) (net.Conn, error) {
		nc, err := dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		if err := (ownUser{}).CheckDialed(nc); err != nil {
			_ = nc.Close()
			return nil, err
		}
		return nc, nil
	}
}
