package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/go-sockaddr"

	"github.com/ringfence/ringfence/node/control"
	"github.com/ringfence/ringfence/node/internal/multihome"
	"github.com/ringfence/ringfence/ring"
)

// seedPatience is how long a new node on several networks waits for the names of its seeds.
const seedPatience = 30 * time.Second

// advertised returns the address to advertise for a port: given, which is the value of flag, or
// else the bound address. It never returns a wildcard such as 0.0.0.0, because other nodes would
// dial themselves.
func advertised(flag, given string, bound net.Addr) (string, error) {
	host, port, err := net.SplitHostPort(bound.String())
	if err != nil {
		return "", err
	}
	if given != "" {
		return checkAdvertised(flag, given, port)
	}
	ip, err := netip.ParseAddr(host)
	if err != nil || !ip.IsUnspecified() {
		return bound.String(), nil
	}
	host, err = hostAddress()
	if err != nil {
		return "", fmt.Errorf(
			"%w: pass %s HOST:PORT with an address that the other nodes can reach", err, flag)
	}
	return net.JoinHostPort(host, port), nil
}

// checkAdvertised completes an address with the bound port, and refuses one that others cannot
// dial.
func checkAdvertised(flag, given, port string) (string, error) {
	form := fmt.Errorf("%s %q: want HOST:PORT as the other nodes reach it, such as 10.0.0.5:7420",
		flag, given)
	if strings.Contains(given, "/") {
		return "", form
	}
	if ip, err := netip.ParseAddr(given); err == nil {
		given = net.JoinHostPort(ip.String(), port)
	} else if !strings.Contains(given, ":") {
		given = net.JoinHostPort(given, port)
	}
	host, p, err := splitAddr(flag, given)
	if err != nil || host == "" || p == 0 {
		return "", form
	}
	if ip, err := netip.ParseAddr(host); err == nil && ip.IsUnspecified() {
		return "", fmt.Errorf("%w; %s means every address of the host", form, host)
	}
	return given, nil
}

// hostAddress returns the IP address to advertise: the private address of the interface with the
// default route, or else the host's only address.
func hostAddress() (string, error) {
	if ip, err := sockaddr.GetPrivateIP(); err == nil && ip != "" {
		return ip, nil
	}
	all, err := net.InterfaceAddrs()
	if err != nil {
		return "", fmt.Errorf("cannot read the addresses of this host: %w", err)
	}
	return onlyAddress(all)
}

// chooseNetwork revises the result of hostAddress on a machine with several private addresses,
// where the other nodes may reach only one of them.
func (n *Node) chooseNetwork() error {
	usual, err := netip.ParseAddrPort(n.self.Addr)
	if err != nil || n.cfg.AdvertiseListen != "" || n.self.Addr == n.ln.Addr().String() {
		return nil
	}
	networks := multihome.Local()
	if len(networks) < 2 {
		return nil
	}

	ip := n.chooseAmong(networks, usual.Addr())
	select {
	case <-n.cfg.Interrupt:
		return context.Canceled // the others must not learn an address that was chosen too early
	default:
		n.self.Addr = netip.AddrPortFrom(ip, usual.Port()).String()
		return nil
	}
}

// chooseAmong keeps a member that is up on its network: the others have reached it there, even if
// its own routes to them begin elsewhere. Any other node takes the address that reaches its seeds.
func (n *Node) chooseAmong(networks multihome.Networks, usual netip.Addr) netip.Addr {
	var members []ring.Member
	b, _, _ := n.engine.Record(control.RecordRing) // Run reports a record that it cannot read
	if r, err := ring.Decode(b); err == nil {
		members = r.Members()
	}

	seeds := n.cfg.Join
	for _, m := range members {
		last, _ := netip.ParseAddrPort(m.Addr)
		wasReached := m.State == ring.Up || m.State == ring.Leaving
		if ip, ok := networks.Nearest(last.Addr()); ok && m.ID == n.self.ID && wasReached {
			return ip
		}
		if m.ID != n.self.ID && len(n.cfg.Join) == 0 {
			seeds = append(seeds, m.GossipAddr)
		}
	}

	patience := seedPatience
	if len(members) == 1 || len(n.cfg.Join) == 0 || n.cfg.BootstrapExpect == 1 {
		patience = 0 // it can serve without its seeds
	}
	ip, isGuess := networks.Choose(seeds, usual, patience, n.cfg.Interrupt)
	if isGuess {
		component(n.log, "node").Warn("this machine has several private addresses, and --join "+
			"leads to no other node yet", "advertised", ip, "advice", "if the others cannot reach "+
			"that address, restart this node once they run, or pass --advertise-listen")
	}
	return ip
}

// onlyAddress returns the host's only routable address, or an error if it has several. IPv4 comes
// first, because most hosts have several IPv6 addresses. For a host without a network the loopback
// address is enough.
func onlyAddress(all []net.Addr) (string, error) {
	var v4, v6 []string
	for _, a := range all {
		n, ok := a.(*net.IPNet)
		switch {
		case !ok || !n.IP.IsGlobalUnicast():
		case n.IP.To4() != nil:
			v4 = append(v4, n.IP.String())
		default:
			v6 = append(v6, n.IP.String())
		}
	}
	found := v4
	if len(found) == 0 {
		found = v6
	}
	switch len(found) {
	case 0:
		return "127.0.0.1", nil
	case 1:
		return found[0], nil
	}
	return "", errors.New("this host has several addresses (" + strings.Join(found, ", ") + ")")
}

// advertiseGossip returns the gossip address to advertise, or "" for the bound one. addr is the
// advertised address for calls.
func advertiseGossip(cfg *Config, addr string) (string, error) {
	host, port, err := splitAddr("--gossip", cfg.Gossip)
	if err != nil {
		return "", err
	}
	if cfg.AdvertiseGossip != "" {
		return checkAdvertised("--advertise-gossip", cfg.AdvertiseGossip, strconv.Itoa(port))
	}
	if ip, err := netip.ParseAddr(host); host != "" && (err != nil || !ip.IsUnspecified()) {
		return "", nil // as bound
	}
	if host, _, err = net.SplitHostPort(addr); err != nil {
		return "", err
	}
	return net.JoinHostPort(host, strconv.Itoa(port)), nil
}

// advertiseHTTP returns the --http address to advertise. For a wildcard listener it uses the host
// of addr.
func advertiseHTTP(ln net.Listener, addr string) string {
	if ln == nil {
		return ""
	}
	at, ok := ln.Addr().(*net.TCPAddr)
	host, _, err := net.SplitHostPort(addr)
	if !ok || !at.IP.IsUnspecified() || err != nil {
		return ln.Addr().String()
	}
	return net.JoinHostPort(host, strconv.Itoa(at.Port))
}
