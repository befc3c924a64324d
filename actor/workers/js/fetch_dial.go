package js

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"

	"github.com/ringfence/ringfence/actor/workers/egress"
)

// fetchDialer opens the connections of fetch.
type fetchDialer struct {
	rules    *egress.Rules
	resolver *net.Resolver // nil except in tests
}

// dialAllowed connects to one of a host's allowed addresses. It returns a refusedAddress only if
// the host has none.
func (d fetchDialer) dialAllowed(ctx context.Context, network, address string) (net.Conn, error) {
	return d.dialChecked(ctx, network, address, func(to netip.AddrPort) error {
		if !d.rules.AllowsFetch(to) {
			return refusedAddress{address, d.rules.SuggestRemedy(to)}
		}
		return nil
	})
}

// dialChecked is dialAllowed with another check of each address.
func (d fetchDialer) dialChecked(ctx context.Context, network, address string,
	check func(netip.AddrPort) error) (net.Conn, error) {
	if d.rules.AllowsNothing() { // even a lookup would carry data out
		return nil, refusedAddress{address, "replace none in --fetch-allow"}
	}

	var mu sync.Mutex // IPv4 and IPv6 are dialed concurrently
	var refused []netip.AddrPort
	tried := false
	// Control sees each address after the lookup, so no name or redirect gets past the rules.
	dialer := net.Dialer{Timeout: 30 * time.Second, Resolver: d.resolver,
		Control: func(_, resolved string, _ syscall.RawConn) error {
			to, err := netip.ParseAddrPort(resolved)
			if err != nil {
				return err
			}
			err = check(to)

			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				tried = true
			} else {
				refused = append(refused, to)
			}
			return err
		}}
	c, err := dialer.DialContext(ctx, network, address)
	if _, isRefused := errors.AsType[refusedAddress](err); !isRefused {
		return c, err
	}

	// Package net reports only the error of the first address. A server that is down would look
	// forbidden, and the Worker would not retry.
	mu.Lock()
	defer mu.Unlock()
	if tried {
		return nil, fmt.Errorf("cannot connect to %s: none of its allowed addresses answers",
			address)
	}
	return nil, refusedAddress{address, d.rules.SuggestRemedy(refused...)}
}

// refusedAddress is the error for an address that Config.FetchAllow does not allow.
type refusedAddress struct{ address, remedy string }

func (a refusedAddress) Error() string {
	return fmt.Sprintf("cannot connect to %s: Workers may not reach this address; "+
		"if they should, %s", a.address, a.remedy)
}
