package local

import (
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/ringfence/ringfence/ring/util/freeport"
)

// Each node of a local cluster has adjacent ports for --listen, --gossip, --http and --web.
const (
	BasePort = 7420
	PortStep = 10 // from one node to the next

	gossipOffset = 1 // after --listen
	HTTPOffset   = 2
	WebOffset    = 3
)

// Addrs has the addresses of one node.
type Addrs struct {
	Listen, Gossip, HTTP string
	Web                  string // empty: off
}

// Args returns the arguments that run a node at these addresses.
func (a Addrs) Args(dir, level string, origins []string) []string {
	args := []string{"node", "--data", dir, "--listen", a.Listen, "--gossip", a.Gossip,
		"--http", a.HTTP, "--log-level", level}
	if a.Web != "" {
		args = append(args, "--web", a.Web, "--web-loopback")
	}
	if len(origins) > 0 {
		args = append(args, "--web-origin", strings.Join(origins, ","))
	}
	return args
}

// Ports returns the addresses for n nodes: from port base on, or any free ports if base is 0. It
// tries every port first. So a port in use gives one clear error, and not an error of one process
// among several. A node whose web port is taken runs without one.
func Ports(n, base int, web bool) ([]Addrs, error) {
	if base == 0 {
		addrs, err := FreeAddrs(n)
		for i := 0; web && err == nil && i < n; i++ {
			addrs[i].Web, err = freeport.Addr()
		}
		return addrs, err
	}
	addrs := make([]Addrs, n)
	for i := range addrs {
		port := base + PortStep*i
		addrs[i] = Addrs{Listen: Addr(port), Gossip: Addr(port + gossipOffset),
			HTTP: Addr(port + HTTPOffset)}
		if err := tryPorts(i+1, addrs[i]); err != nil {
			return nil, err
		}
		if at := Addr(port + WebOffset); web && tryTCP(at) == nil {
			addrs[i].Web = at
		}
	}
	return addrs, nil
}

// Addr returns the loopback address with this port.
func Addr(port int) string { return "127.0.0.1:" + strconv.Itoa(port) }

func tryPorts(number int, a Addrs) error {
	for _, p := range []struct {
		flag, addr string
		try        func(string) error
	}{
		{"--listen", a.Listen, tryTCP}, {"--http", a.HTTP, tryTCP},
		{"--gossip", a.Gossip, tryTCP}, {"--gossip", a.Gossip, tryUDP},
	} {
		if err := p.try(p.addr); err != nil {
			return fmt.Errorf(
				"node %d cannot use %s for %s: %w; free that port, or choose another --base-port",
				number, p.addr, p.flag, err)
		}
	}
	return nil
}

func tryTCP(addr string) error {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	return l.Close()
}

func tryUDP(addr string) error {
	c, err := net.ListenPacket("udp", addr)
	if err != nil {
		return err
	}
	return c.Close()
}

// FreeAddrs returns addresses with free ports. No other process gets these ports before the nodes
// have bound them.
func FreeAddrs(n int) ([]Addrs, error) {
	addrs := make([]Addrs, n)
	for i := range addrs {
		for _, a := range []*string{&addrs[i].Listen, &addrs[i].Gossip, &addrs[i].HTTP} {
			var err error
			if *a, err = freeport.Addr(); err != nil {
				return nil, err
			}
		}
	}
	return addrs, nil
}
