package hedge

import (
	"cmp"
	"context"
	"net"
	"net/netip"
)

// Dial connects over TCP to the first address of a host that answers, as RFC 8305 describes.
//
// A cluster's name has the addresses of all its servers. net.Dialer gives the first one at least
// two seconds, which is all the time that a client's attempt has. So one dead server would hide the
// others.
func Dial(ctx context.Context, addr string) (net.Conn, error) {
	var d net.Dialer
	host, port, err := net.SplitHostPort(addr)
	if _, notIP := netip.ParseAddr(host); err != nil || notIP == nil || host == "" {
		return d.DialContext(ctx, "tcp", addr)
	}

	ips, err := net.DefaultResolver.LookupHost(ctx, host)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	return DialFirst(ctx, ips, func(ctx context.Context, ip string) (net.Conn, error) {
		return d.DialContext(ctx, "tcp", net.JoinHostPort(ip, port))
	})
}

// DialFirst returns the first connection that dial makes to one of the addresses, and closes the
// others. If there is none, it returns the first error. addrs must not be empty.
func DialFirst(ctx context.Context, addrs []string,
	dial func(context.Context, string) (net.Conn, error)) (net.Conn, error) {
	made := make(chan net.Conn, len(addrs))
	var failure error
	for err := range Answers(ctx, addrs, func(ctx context.Context, addr string) error {
		c, err := dial(ctx, addr)
		if err == nil {
			made <- c
		}
		return err
	}) {
		if err == nil {
			break
		}
		failure = cmp.Or(failure, err)
	}

	close(made)
	first, ok := <-made
	for c := range made {
		c.Close()
	}
	if !ok {
		return nil, failure
	}
	return first, nil
}
