package setupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/ringfence/ringfence/cmd/internal/nodecmd/address"
	"github.com/ringfence/ringfence/ring/util/hedge"
)

const networkTime = 5 * time.Second // for one connection

// checkPorts binds each port that the node does not have yet.
func (s *setup) checkPorts() error {
	own := map[int]bool{}
	if s.old != nil && s.old.Founded {
		for _, p := range s.old.listPorts() {
			_, number := splitAddr(p.addr)
			own[number] = true
		}
	}

	ports := s.listPorts()
	for i, p := range ports {
		host, number := splitAddr(p.addr)
		if slices.ContainsFunc(ports[:i], p.overlaps) {
			return fmt.Errorf("port %d is not free, because the node needs it for something else; "+
				"pass %s", number, p.flag)
		}
		if own[number] { // the node has the port, but perhaps at another address
			p.addr = joinAddr(host, 0)
		}
		ln, err := net.Listen("tcp", p.addr)
		if errors.Is(err, fs.ErrPermission) {
			s.warn("this user may not bind port %d; the node needs CAP_NET_BIND_SERVICE", number)
			continue
		} else if err != nil {
			return fmt.Errorf("port %d is not free (%w); stop what uses it, or pass %s", number,
				err, p.flag)
		}
		ln.Close()
	}
	return nil
}

// overlaps reports whether a process cannot bind both ports. Binding does not show that for a port
// that the running node has, or that this user may not bind.
func (p port) overlaps(other port) bool {
	resolve := func(addr string) *net.TCPAddr {
		a, _ := net.ResolveTCPAddr("tcp", addr) // binding reports the error
		return a
	}
	isAny := func(a *net.TCPAddr) bool { return a.IP == nil || a.IP.IsUnspecified() }

	a, b := resolve(p.addr), resolve(other.addr)
	return a != nil && b != nil && a.Port == b.Port && a.Port != 0 &&
		(isAny(a) || isAny(b) || a.IP.Equal(b.IP))
}

// checkDNS only warns: a server may be behind NAT, or be set up before its name moves.
func (s *setup) checkDNS(found []netip.Addr) {
	switch {
	case len(found) == 0:
		s.warn("%s is not in DNS; login and HTTPS work once it points at this server", s.host)
	case !slices.ContainsFunc(found, address.IsLocal):
		s.warn("%s points at %v, which this server does not have; unless that is forwarded here, "+
			"login and HTTPS work only once DNS is changed. If a cluster runs there, you want "+
			"`setup --join`", s.host, found[0])
	}
}

// decideAddress chooses the address at which the other servers reach this one. A server that joins
// chooses again when it knows them.
func (s *setup) decideAddress(ctx context.Context) {
	listens, _ := splitAddr(s.Listen)
	switch {
	case s.advertise != "" && s.advertise != "auto":
		s.Advertise, s.AdvertiseChosen = s.advertise, false
	case !isWildcard(listens) && (s.listen != "" || s.advertise != ""):
		s.Advertise, s.AdvertiseChosen = listens, false
	case s.advertise == "auto" || s.Advertise == "":
		s.Advertise, s.AdvertiseChosen = "", true
	}

	if s.AdvertiseChosen && !s.needsEnrolment() {
		s.Advertise = cmp.Or(address.Follow(ctx, s.Advertise, s.Join, cmp.Or(s.host, s.name())),
			"127.0.0.1")
	}
	if ip, err := netip.ParseAddr(s.Advertise); err == nil && !s.AdvertiseChosen &&
		s.advertise == "" && !address.IsLocal(ip) {
		s.warn("this server advertises %v, which it does not have; unless that is forwarded here, "+
			"repeat the command with --advertise auto", ip)
	}
}

func dial(ctx context.Context, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, networkTime)
	defer cancel()
	return hedge.Dial(ctx, addr)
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
