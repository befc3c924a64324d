package inmem

import (
	"context"
	"net"
	"net/netip"
	"os"
	"strconv"
	"sync"
	"syscall"
	"time"
)

// firstPort is the first ephemeral port.
const firstPort = 49152

// Host is one machine of a network.
type Host struct {
	n         *Network
	ip        netip.Addr
	off       bool // PowerOff
	unplugged bool
	next      uint16
	listeners map[uint16]*listener
	packets   map[uint16]*packetConn
	conns     map[*conn]struct{} // ends of streams on this host that are not closed
}

// IP returns the host's address.
func (h *Host) IP() string { return h.ip.String() }

// Unplug cuts the host off from all others. It continues to run. See Network.Cut.
func (h *Host) Unplug() { h.n.change(func() { h.unplugged = true }) }

// Plug connects the host again. Cuts between two hosts remain.
func (h *Host) Plug() { h.n.change(func() { h.unplugged = false }) }

// PowerOff turns the machine off. Its listeners and connections are closed, and the data in flight
// from it is lost. Other hosts are not notified. Nothing can be opened while it is off.
func (h *Host) PowerOff() {
	h.n.change(func() {
		h.off = true
		for _, l := range h.listeners {
			l.close(true)
		}
		for _, p := range h.packets {
			p.close()
		}
		for c := range h.conns {
			c.vanish()
		}
		for r, p := range h.n.paths {
			if r.from != h {
				continue
			}
			for s := range p.pipes { // including streams that this host has closed
				s.drop()
				s.send(nil, reset)
			}
		}
	})
}

// PowerOn turns the machine on again. Its old streams are gone. Hosts that can reach it and still
// have an end of such a stream now get a reset.
func (h *Host) PowerOn() { h.n.change(func() { h.off = false }) }

// addrOf parses HOST:PORT. The host must be an IP address.
func addrOf(s string) (netip.AddrPort, error) {
	host, port, err := net.SplitHostPort(s)
	if err != nil {
		return netip.AddrPort{}, err
	}
	p, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return netip.AddrPort{}, &net.AddrError{Err: "invalid port", Addr: s}
	}
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return netip.AddrPort{}, &net.AddrError{
			Err:  "not an IP address; host names are not supported",
			Addr: s,
		}
	}
	return netip.AddrPortFrom(ip.Unmap(), uint16(p)), nil
}

// bind returns the address for a port of this host; 0 means any free port. The caller must hold the
// lock.
func (h *Host) bind(s string, taken func(uint16) bool) (netip.AddrPort, error) {
	a, err := addrOf(s)
	switch {
	case err != nil:
		return a, err
	case h.off:
		return a, os.NewSyscallError("bind", syscall.ENETDOWN)
	case a.Addr() != h.ip && !a.Addr().IsUnspecified():
		return a, os.NewSyscallError("bind", syscall.EADDRNOTAVAIL)
	case a.Port() != 0 && taken(a.Port()):
		return a, os.NewSyscallError("bind", syscall.EADDRINUSE)
	case a.Port() != 0:
		return netip.AddrPortFrom(h.ip, a.Port()), nil
	}
	for range 65536 - firstPort {
		p := h.next
		if h.next++; h.next == 0 {
			h.next = firstPort
		}
		if !taken(p) {
			return netip.AddrPortFrom(h.ip, p), nil
		}
	}
	return a, os.NewSyscallError("bind", syscall.EADDRINUSE)
}

// Listen accepts streams at HOST:PORT, an address of the host. Port 0 means any free port. Errors
// are *net.OpError, as in package net.
func (h *Host) Listen(addr string) (net.Listener, error) {
	h.n.mu.Lock()
	defer h.n.mu.Unlock()
	a, err := h.bind(addr, func(p uint16) bool { return h.listeners[p] != nil })
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Addr: text(addr), Err: err}
	}
	l := &listener{h: h, addr: net.TCPAddrFromAddrPort(a), arrived: sync.NewCond(&h.n.mu)}
	h.listeners[a.Port()] = l
	return l, nil
}

// text is an unparsed address, for errors.
type text string

func (text) Network() string  { return "tcp" }
func (t text) String() string { return string(t) }

// Dial connects to HOST:PORT. If the host is cut off or turned off, Dial waits until ctx ends, two
// minutes at most. If the port has no listener, the connection is refused. Errors are *net.OpError,
// as in package net.
func (h *Host) Dial(ctx context.Context, addr string) (net.Conn, error) {
	c, err := h.dial(ctx, addr)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: text(addr), Err: err}
	}
	return c, nil
}

func (h *Host) dial(ctx context.Context, addr string) (*conn, error) {
	a, err := addrOf(addr)
	if err != nil {
		return nil, err
	}
	limit := time.NewTimer(connectTime)
	defer limit.Stop()
	wait := func(c <-chan struct{}, t <-chan time.Time) error {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-limit.C:
			return os.NewSyscallError("connect", syscall.ETIMEDOUT)
		case <-c:
		case <-t:
		}
		return nil
	}
	for ctx.Err() == nil {
		changed, delay, err := h.reach(a)
		if err != nil {
			return nil, err
		}
		if changed == nil {
			t := time.NewTimer(delay) // one round trip
			err = wait(nil, t.C)
			t.Stop()
		} else {
			err = wait(changed, nil)
		}
		if err != nil {
			return nil, err
		}
		if changed == nil {
			if c, err := h.connect(a); c != nil || err != nil {
				return c, err
			}
		}
	}
	return nil, ctx.Err()
}

// reach returns the round-trip time to a host. If the host is unreachable, changed is not nil, and
// is closed when the dial should retry.
func (h *Host) reach(a netip.AddrPort) (changed <-chan struct{}, delay time.Duration, err error) {
	h.n.mu.Lock()
	defer h.n.mu.Unlock()
	to := h.n.hosts[a.Addr()]
	switch {
	case h.off:
		return nil, 0, os.NewSyscallError("connect", syscall.ENETUNREACH)
	case to == nil:
		return nil, 0, os.NewSyscallError("connect", syscall.EHOSTUNREACH)
	}
	p := h.n.path(h, to)
	if l := to.listeners[a.Port()]; p.blocked() || p.back.blocked() ||
		l != nil && len(l.queue) >= backlog {
		return h.n.changed, 0, nil
	}
	return nil, h.n.delay(p) + h.n.delay(p.back), nil
}

// connect returns a new stream, or nil if the host can no longer be reached.
func (h *Host) connect(a netip.AddrPort) (*conn, error) {
	n := h.n
	n.mu.Lock()
	defer n.mu.Unlock()
	to := n.hosts[a.Addr()]
	there := n.path(h, to)
	l := to.listeners[a.Port()]
	switch {
	case there.blocked() || there.back.blocked() || l != nil && len(l.queue) >= backlog:
		return nil, nil
	case l == nil:
		return nil, os.NewSyscallError("connect", syscall.ECONNREFUSED)
	}
	ours, err := h.bind(netip.AddrPortFrom(h.ip, 0).String(),
		func(uint16) bool { return false }) // one port may have many streams
	if err != nil {
		return nil, err
	}
	near, far := pair(n, h, to, net.TCPAddrFromAddrPort(ours), l.addr)
	l.queue = append(l.queue, far)
	l.arrived.Broadcast()
	return near, nil
}

// listener is a net.Listener.
type listener struct {
	h       *Host
	addr    *net.TCPAddr
	queue   []*conn
	closed  bool
	arrived *sync.Cond
}

func (l *listener) Addr() net.Addr { return l.addr }

func (l *listener) fails(op string, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Addr: l.addr, Err: err}
}

// Accept waits for the next stream.
func (l *listener) Accept() (net.Conn, error) {
	l.h.n.mu.Lock()
	defer l.h.n.mu.Unlock()
	for !l.closed && len(l.queue) == 0 {
		l.arrived.Wait()
	}
	if l.closed {
		return nil, l.fails("accept", net.ErrClosed)
	}
	c := l.queue[0]
	l.queue[0] = nil
	l.queue = l.queue[1:]
	l.h.n.tryAgain()
	return c, nil
}

// Close closes the listener. It resets streams that were not accepted.
func (l *listener) Close() error {
	l.h.n.mu.Lock()
	defer l.h.n.mu.Unlock()
	if l.closed {
		return l.fails("close", net.ErrClosed)
	}
	l.close(false)
	return nil
}

// close ends the listener. With silent, it does not reset streams. The caller must hold the lock.
func (l *listener) close(silent bool) {
	l.closed = true
	delete(l.h.listeners, uint16(l.addr.Port))
	for _, c := range l.queue {
		if !silent { // after PowerOff they vanish with the others
			c.abort()
		}
	}
	l.queue = nil
	l.arrived.Broadcast()
	l.h.n.tryAgain()
}
