package js

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"time"

	"github.com/ringfence/ringfence/actor/workers/egress"
	"github.com/ringfence/ringfence/actor/workers/js/internal/rawtcp"
)

// hyperdriveTime bounds the upgrade of a connection to a Hyperdrive binding's database.
const hyperdriveTime = 10 * time.Second

// ownPortError is the error for a port of the cluster.
type ownPortError string

func (address ownPortError) Error() string {
	return fmt.Sprintf("cannot connect to %s: it is a port of Ringfence, which no socket may "+
		"reach, whatever --fetch-allow says; use fetch or a binding", string(address))
}

// checkSocket decides whether a socket may connect to one of the addresses of a host.
//
// A socket never reaches a port of the cluster. It cannot carry the header that marks a Worker, so
// a node would take it for a client, or for an operator on its own machine.
func (rt *Runtime) checkSocket(ctx context.Context, address string, to netip.AddrPort) error {
	rules := rt.cfg.FetchAllow
	for r := rt; r != nil; r = r.cfg.Parent {
		if r.cfg.IsOwnPort == nil {
			continue
		}
		if own, err := r.cfg.IsOwnPort(ctx, egress.Normalize(to)); err != nil {
			return err
		} else if own {
			return ownPortError(address)
		}
	}
	if rules.AllowsSocket(to) || rules == nil && rt.cfg.LocalSockets && rules.AllowsFetch(to) {
		return nil
	}
	return refusedAddress{address, rules.SuggestRemedy(to)}
}

// dialAllowedSocket connects to one of a host's addresses that checkSocket allows.
func (rt *Runtime) dialAllowedSocket(ctx context.Context, address string) (net.Conn, error) {
	return fetchDialer{rules: rt.cfg.FetchAllow}.dialChecked(ctx, "tcp", address,
		func(to netip.AddrPort) error { return rt.checkSocket(ctx, address, to) })
}

// dialSocket opens a connection that ends with ctx. The database of a Hyperdrive binding is
// checked like any other address: whoever may set a secret must not open the network with it.
func (iso *isolate) dialSocket(ctx context.Context, host string, port int) (*rawtcp.Conn, net.Conn,
	error) {
	database, err := iso.findHyperdrive(host)
	if err != nil {
		return nil, nil, err
	} else if database != nil {
		host, port = database.Host, database.Port
	}
	rt, address := iso.rt, net.JoinHostPort(host, strconv.Itoa(port))
	raw, err := rt.transport.count(ctx, address, func() (net.Conn, error) {
		return rt.dialAllowedSocket(ctx, address)
	})
	if err != nil {
		return nil, nil, err
	}
	hangUp := func() { _ = raw.Close() } // nobody could use the error
	context.AfterFunc(ctx, hangUp)
	c := rawtcp.New(raw)
	if database != nil {
		defer time.AfterFunc(hyperdriveTime, hangUp).Stop()
		isPublic := egress.Default().Allows(raw.RemoteAddr().(*net.TCPAddr).AddrPort().Addr())
		if err := database.Secure(ctx, c, isPublic); err != nil {
			return nil, nil, fmt.Errorf("cannot secure the connection to %s: %v", address, err)
		}
	}
	return c, raw, nil
}

// describeTCPError returns Node's code for a failure of the network, and its text. The code is
// empty for a refusal of ours.
func describeTCPError(err error) []any {
	code := ""
	refused, isRefused := errors.AsType[refusedAddress](err)
	own, isOwn := errors.AsType[ownPortError](err)
	_, isLookup := errors.AsType[*net.DNSError](err)
	failed, isNetwork := errors.AsType[*net.OpError](err)
	switch {
	case isRefused:
		err = refused
	case isOwn:
		err = own
	case isLookup:
		code = "ENOTFOUND"
	case isNetwork && failed.Timeout():
		code = "ETIMEDOUT"
	case isNetwork && failed.Op == "dial":
		code = "ECONNREFUSED"
	case isNetwork && (failed.Op == "read" || failed.Op == "write" || failed.Op == "close"):
		code = "ECONNRESET"
	}
	return []any{false, code, err.Error()}
}
