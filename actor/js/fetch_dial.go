package js

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"syscall"
	"time"

	"github.com/ringfence/ringfence/actor/js/egress"
)

// newTransport returns the only way from JavaScript to the network. It ignores HTTP_PROXY, because
// a proxy would connect to addresses that the rules have not seen.
func newTransport(rules *egress.Rules) *http.Transport {
	// Control sees each address after the lookup, so no name or redirect gets past the rules.
	dialer := &net.Dialer{Timeout: 30 * time.Second,
		Control: func(_, address string, _ syscall.RawConn) error {
			if to, err := netip.ParseAddrPort(address); err != nil || !rules.Allows(to.Addr()) {
				return refusedAddress(address)
			}
			return nil
		}}
	return &http.Transport{
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			if rules.AllowsNothing() { // even a lookup would carry data out
				return nil, refusedAddress(address)
			}
			return dialer.DialContext(ctx, network, address)
		},
		TLSHandshakeTimeout:    10 * time.Second,
		ForceAttemptHTTP2:      true,
		DisableCompression:     true,
		MaxIdleConns:           256,
		MaxIdleConnsPerHost:    32,
		IdleConnTimeout:        time.Minute,
		MaxResponseHeaderBytes: 256 << 10,
	}
}

// refusedAddress is the error for an address that Config.FetchAllow does not allow.
type refusedAddress string

func (a refusedAddress) Error() string {
	return fmt.Sprintf("cannot connect to %s: Workers may not reach this address; "+
		"name its range in --fetch-allow", string(a))
}
