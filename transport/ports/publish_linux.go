package ports

import (
	"fmt"
	"net"
	"net/netip"
)

// nameSign returns the name of the abstract Unix socket that stands for a port. Like the port, it
// belongs to the network namespace, and ends with its process. Nothing is ever read from it.
func nameSign(at netip.AddrPort) *net.UnixAddr {
	host := at.Addr().Unmap().WithZone("").String()
	if !at.Addr().IsValid() || at.Addr().IsUnspecified() {
		host = "*"
	}
	return &net.UnixAddr{Net: "unixgram", Name: fmt.Sprintf("@ringfence/%s/%d", host, at.Port())}
}

// publish shows a port to the other processes of the machine. A gateway is no member, and trusts
// its machine too.
func publish(at netip.AddrPort) (withdraw func()) {
	c, err := net.ListenUnixgram("unixgram", nameSign(at))
	if err != nil { // the name exists already, or a sandbox forbids it
		return func() {}
	}
	return func() { _ = c.Close() } // nobody could use the error
}

func isPublished(to netip.AddrPort) bool {
	for _, at := range []netip.AddrPort{to, netip.AddrPortFrom(netip.Addr{}, to.Port())} {
		if c, err := net.DialUnix("unixgram", nil, nameSign(at)); err == nil {
			_ = c.Close() // it was never used
			return true
		}
	}
	return false
}
