package peercred

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"sync/atomic"
)

type trustedKey struct{}

// ConnContext is for http.Server.ConnContext. With it, CheckRequest asks the kernel only for the
// first request of a trusted connection.
func ConnContext(ctx context.Context, _ net.Conn) context.Context {
	return context.WithValue(ctx, trustedKey{}, new(atomic.Bool))
}

// CheckRequest is CheckAccepted for the connection of a request. A request that no server has
// received comes from this process.
func CheckRequest(r *http.Request) error {
	server, isReceived := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	trusted, _ := r.Context().Value(trustedKey{}).(*atomic.Bool)
	if !isReceived || trusted != nil && trusted.Load() {
		return nil
	}

	client, _ := netip.ParseAddrPort(r.RemoteAddr) // no socket has an invalid address
	err := checkClient(unmap(client), addrPort(server))
	if err == nil && trusted != nil {
		trusted.Store(true)
	}
	return err
}
