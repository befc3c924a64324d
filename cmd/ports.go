package cmd

import (
	"fmt"
	"net"
	"strconv"

	"github.com/ringfence/ringfence/transport/freeport"
)

// Each node of a local cluster has adjacent ports for --listen, --gossip, --http and --web.
const (
	portStep   = 10
	host       = "127.0.0.1"
	basePort   = 7420
	maxLocal   = 32 // maximum number of nodes
	gossipPort = 1  // after --listen
	httpPort   = 2

	webPortAfter = 3
)

// nodeAddrs has the addresses of one node.
type nodeAddrs struct {
	listen, gossip, http string
	web                  string // empty: off
}

// localAddrs returns the addresses for n nodes: from port base on, or any free ports if base is 0.
// It tries every port first. So a port in use gives one clear error, and not an error of one
// process among several.
func localAddrs(n, base int) ([]nodeAddrs, error) {
	if base == 0 {
		return freeAddrs(n)
	}
	addrs := make([]nodeAddrs, n)
	for i := range addrs {
		port := base + portStep*i
		addrs[i] = nodeAddrs{
			listen: hostPort(port),
			gossip: hostPort(port + gossipPort),
			http:   hostPort(port + httpPort),
		}
		if err := tryPorts(i+1, addrs[i]); err != nil {
			return nil, err
		}
	}
	return addrs, nil
}

func hostPort(port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

func tryPorts(number int, a nodeAddrs) error {
	l, err := net.Listen("tcp", a.listen)
	if err != nil {
		return portError(number, "--listen", a.listen, err)
	}
	defer l.Close()
	h, err := net.Listen("tcp", a.http)
	if err != nil {
		return portError(number, "--http", a.http, err)
	}
	defer h.Close()
	release, err := bindGossip(a.gossip)
	if err != nil {
		return portError(number, "--gossip", a.gossip, err)
	}
	release()
	return nil
}

func portError(number int, flag, addr string, err error) error {
	return fmt.Errorf(
		"node %d cannot have %s as its %s: stop what uses that port, "+
			"or give --base-port another number: %w",
		number, addr, flag, err,
	)
}

// bindGossip binds an address for both TCP and UDP.
func bindGossip(addr string) (release func(), err error) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	p, err := net.ListenPacket("udp", l.Addr().String())
	if err != nil {
		l.Close()
		return nil, err
	}
	return func() { l.Close(); p.Close() }, nil
}

// freeAddrs returns addresses with free ports. No other process gets these ports before the nodes
// have bound them.
func freeAddrs(n int) ([]nodeAddrs, error) {
	addrs := make([]nodeAddrs, n)
	for i := range addrs {
		for _, a := range []*string{&addrs[i].listen, &addrs[i].gossip, &addrs[i].http} {
			var err error
			if *a, err = freeport.Addr(); err != nil {
				return nil, err
			}
		}
	}
	return addrs, nil
}

// addWeb gives each node an address for applications. If the node's port for it is taken, the node
// runs without.
func addWeb(addrs []nodeAddrs, base int) error {
	for i := range addrs {
		if base == 0 {
			var err error
			if addrs[i].web, err = freeport.Addr(); err != nil {
				return err
			}
			continue
		}
		at := hostPort(base + portStep*i + webPortAfter)
		if l, err := net.Listen("tcp", at); err == nil {
			addrs[i].web = at
			l.Close()
		}
	}
	return nil
}
