package js

import (
	"context"
	"net"
)

// DialWith lets fetch connect by a function, as it must in virtual time.
func (rt *Runtime) DialWith(dial func(ctx context.Context, network, address string) (net.Conn,
	error)) {
	rt.transport.dial = dial
}
