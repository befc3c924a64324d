package ports

import (
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
)

// held counts the holders of each port of this process.
var held = struct {
	sync.Mutex // nothing is locked under it
	ports      map[uint16]int
}{ports: map[uint16]int{}}

// Hold notes that this process listens at addresses of the form HOST:PORT, until release is called.
// It skips those without a port.
func Hold(addrs ...string) (release func()) {
	var undo []func()
	for _, addr := range addrs {
		host, port := split(addr)
		if port == 0 {
			continue
		}
		count(port, 1)
		ip, _ := netip.ParseAddr(host) // a name stands for all addresses
		undo = append(undo, func() { count(port, -1) }, publish(netip.AddrPortFrom(ip, port)))
	}
	return func() {
		for _, f := range undo {
			f()
		}
	}
}

func count(port uint16, change int) {
	held.Lock()
	defer held.Unlock()
	if held.ports[port] += change; held.ports[port] == 0 {
		delete(held.ports, port)
	}
}

func listHeld() []uint16 {
	held.Lock()
	defer held.Unlock()
	return slices.Sorted(maps.Keys(held.ports))
}

// IsHeld reports whether Ringfence listens at an address of this machine. The address must not be
// unspecified or IPv4-mapped, nor have a zone.
func IsHeld(to netip.AddrPort) bool {
	return (slices.Contains(listHeld(), to.Port()) || isPublished(to)) && isLocal(to.Addr())
}

func isLocal(a netip.Addr) bool {
	if a.IsLoopback() {
		return true
	}
	if all := listAddresses(); all != nil {
		return slices.Contains(all, a)
	}
	// A sandbox hides the interfaces, but only an address of the machine can be bound.
	c, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(a, 0)))
	if err == nil {
		_ = c.Close() // it was never used
	}
	return err == nil
}

// listAddresses returns those of the machine, or nil if it cannot read them.
func listAddresses() (all []netip.Addr) {
	addrs, _ := net.InterfaceAddrs()
	for _, a := range addrs {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			all = append(all, p.Addr().Unmap())
		}
	}
	return all
}

// split returns the port 0 for an invalid address.
func split(addr string) (host string, port uint16) {
	host, text, _ := net.SplitHostPort(addr)
	n, _ := strconv.ParseUint(text, 10, 16)
	return host, uint16(n)
}
