package setupcmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"time"
)

const networkTime = 5 * time.Second // for one lookup or connection

// checkPorts binds each port that the node does not have yet.
func (s *setup) checkPorts() error {
	own := map[int]bool{}
	if s.old != nil && s.old.Founded {
		for _, p := range s.old.listPorts() {
			_, number := splitAddr(p.addr)
			own[number] = true
		}
	}
	for _, p := range s.listPorts() {
		_, number := splitAddr(p.addr)
		if own[number] {
			continue
		}
		ln, err := net.Listen("tcp", p.addr)
		if errors.Is(err, fs.ErrPermission) {
			s.warn("this user may not bind port %d; the node needs CAP_NET_BIND_SERVICE", number)
			continue
		} else if err != nil {
			return fmt.Errorf("port %d is not free (%w); stop what uses it, or pass %s", number,
				err, p.flag)
		}
		defer ln.Close() // not earlier, or two flags could name the same port
	}
	return nil
}

// resolve returns the addresses of a name, IPv4 first.
func resolve(ctx context.Context, name string) []netip.Addr {
	ctx, cancel := context.WithTimeout(ctx, networkTime)
	defer cancel()
	all, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", name) // checkDNS reports that it has none
	for i := range all {
		all[i] = all[i].Unmap()
	}
	slices.SortFunc(all, netip.Addr.Compare)
	return all
}

// checkDNS only warns: a server may be behind NAT, or be set up before its name moves.
func (s *setup) checkDNS(found []netip.Addr) {
	isHere := func(ip netip.Addr) bool { return ip.IsLoopback() || findSource(ip) == ip }
	switch {
	case len(found) == 0:
		s.warn("%s is not in DNS; login and HTTPS work once it points at this server", s.host)
	case !slices.ContainsFunc(found, isHere):
		s.warn("%s points at %v, which this server does not have; unless that is forwarded here, "+
			"login and HTTPS work only once DNS is changed. If a cluster runs there, you want "+
			"`setup --join`", s.host, found[0])
	}
}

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

// chooseAddress returns the address of a first server, which has no peer to ask: the one that its
// name leads to, or else that of its default route. The private address that a node would choose by
// itself may be that of docker0.
func chooseAddress(named []netip.Addr) string {
	for _, to := range slices.Concat(named, outside) {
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
	return "127.0.0.1"
}

func dial(ctx context.Context, addr string) (net.Conn, error) {
	return (&net.Dialer{Timeout: networkTime}).DialContext(ctx, "tcp", addr)
}

// reachMember returns the local address of a connection to the first member that answers.
func reachMember(ctx context.Context, gossip []string) (host string, err error) {
	for _, addr := range gossip {
		var nc net.Conn
		if nc, err = dial(ctx, addr); err == nil {
			host, _ = splitAddr(nc.LocalAddr().String())
			return host, nc.Close()
		}
	}
	return "", fmt.Errorf("no member answers at %v (%w); open that port in their firewalls, or "+
		"repeat their setup with --advertise and an address that this server reaches", gossip, err)
}
