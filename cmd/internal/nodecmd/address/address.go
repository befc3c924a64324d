package address

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"time"
)

const lookupTime = 5 * time.Second

// Resolve returns the addresses of a name, IPv4 first. After an error it has none.
func Resolve(ctx context.Context, name string) []netip.Addr {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()

	all, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", name)
	for i := range all {
		all[i] = all[i].Unmap()
	}
	slices.SortFunc(all, netip.Addr.Compare)
	return all
}

// IsLocal reports whether this machine has an address.
func IsLocal(ip netip.Addr) bool { return ip.IsLoopback() || ip.IsValid() && findSource(ip) == ip }

// findSource returns the address from which this machine would reach another, if any. It sends
// nothing.
func findSource(to netip.Addr) netip.Addr {
	c, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(to, 9)))
	if err != nil {
		return netip.Addr{}
	}
	defer c.Close()
	return c.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
}

// outside are addresses for documentation, which only a default route leads to.
var outside = []netip.Addr{netip.MustParseAddr("203.0.113.1"), netip.MustParseAddr("2001:db8::1")}

var containerBridge = regexp.MustCompile(`^(docker|br-|virbr|podman|cni|lxcbr|lxdbr)`)

// Choose returns the address from which this machine reaches the first of some others, or else that
// of its default route, or "" if it has none. The private address that a node would choose by
// itself may be that of docker0.
func Choose(others []netip.Addr) string {
	for _, to := range slices.Concat(others, outside) {
		if from := findSource(to); from.IsGlobalUnicast() {
			return from.String()
		}
	}

	all, _ := net.Interfaces()
	for _, i := range all {
		addrs, _ := i.Addrs()
		for _, a := range addrs {
			if n, ok := a.(*net.IPNet); ok && n.IP.IsGlobalUnicast() && i.Flags&net.FlagUp != 0 &&
				!containerBridge.MatchString(i.Name) {
				return n.IP.String()
			}
		}
	}
	return ""
}

// Follow returns last while this machine has that address, and otherwise chooses again. peers are
// HOST:PORT, and name is the cluster's.
func Follow(ctx context.Context, last string, peers []string, name string) string {
	if ip, _ := netip.ParseAddr(last); IsLocal(ip) {
		return last
	}

	var others []netip.Addr
	for _, peer := range peers {
		if at, err := netip.ParseAddrPort(peer); err == nil {
			others = append(others, at.Addr())
		}
	}
	if len(others) == 0 {
		others = Resolve(ctx, name)
	}
	return cmp.Or(Choose(others), last)
}
