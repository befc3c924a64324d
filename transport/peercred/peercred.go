package peercred

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"sync"
)

// ErrStranger matches the errors for a peer that is not trusted. Any other error may be temporary.
var ErrStranger = errors.New("the peer is not trusted")

// A stranger is the reason why a peer is not trusted.
type stranger string

func (s stranger) Error() string      { return string(s) }
func (stranger) Is(target error) bool { return target == ErrStranger }

const errNoOwner = stranger("no process on this machine holds the other end")

// ErrHungUp is the [ErrStranger] for a client that closed its connection before it was checked, so
// that its user is no longer known. Trusted clients do that too, if they give up on a busy server.
const ErrHungUp = stranger("the other end has closed the connection")

// socket is what the kernel reports about one socket.
type socket struct {
	local       netip.Addr
	uid         uint32
	isListening bool
	// isHeld is false before a process has accepted the socket, and after it has closed it.
	isHeld bool
}

// Supported returns why this system does not name the owners of sockets, or nil if it does.
func Supported() error { return supported() }

var supported = sync.OnceValue(probe)

// IsWaived reports whether RINGFENCE_INSECURE asks callers to skip the checks.
func IsWaived() bool {
	on, _ := strconv.ParseBool(strings.TrimSpace(os.Getenv("RINGFENCE_INSECURE")))
	return on
}

// CheckAccepted checks the process that has opened a TCP connection to this one.
func CheckAccepted(nc net.Conn) error {
	return checkClient(addrPort(nc.RemoteAddr()), addrPort(nc.LocalAddr()))
}

func checkClient(client, server netip.AddrPort) error {
	if Supported() != nil {
		return nil
	}

	s, err := findTCP(client, server)
	if err != nil {
		return err
	}
	// If the connection is gone, the kernel reports whoever listens at the client's port now.
	if s.isListening {
		return errNoOwner
	}
	if !s.isHeld {
		return ErrHungUp
	}
	return s.check()
}

// CheckDialed checks the process to which this one has opened a TCP connection. Any user can take
// the port of a process that has stopped.
func CheckDialed(nc net.Conn) error {
	if Supported() != nil {
		return nil
	}

	server := addrPort(nc.RemoteAddr())
	s, err := findTCP(server, addrPort(nc.LocalAddr()))
	if err == nil && !s.isHeld { // it still waits in the listener's queue
		s, err = findTCP(server, netip.AddrPortFrom(server.Addr(), 0))
	}
	if err != nil {
		return err
	}
	return s.check()
}

// CheckPacket checks the process that has sent a UDP packet. Its socket must still be open, and
// bound to the address from.
func CheckPacket(from, to net.Addr) error {
	if Supported() != nil {
		return nil
	}

	sender := addrPort(from)
	s, err := findUDP(sender, addrPort(to))
	if err != nil {
		return err
	}
	// A socket for all addresses may share its port, as those of mDNS do. Another user could send
	// from that port, and close before this check.
	if s.local != sender.Addr() {
		return errNoOwner
	}
	return s.check()
}

// check trusts a socket of this process's user or of root. A socket that no process holds has the
// user ID 0, so without isHeld anyone could send a request, close, and pass for root.
func (s socket) check() error {
	own := uint32(os.Geteuid())
	switch {
	case !s.isHeld:
		return errNoOwner
	case isUnmapped(s.uid):
		return stranger("the other end belongs to a user outside this user namespace")
	case s.uid != own && s.uid != 0:
		return stranger(fmt.Sprintf(
			"the other end belongs to user %d, but the node runs as user %d", s.uid, own))
	}
	return nil
}

// addrPort returns an invalid address, which no socket has, for anything but TCP and UDP.
func addrPort(a net.Addr) netip.AddrPort {
	ip, ok := a.(interface{ AddrPort() netip.AddrPort })
	if !ok {
		return netip.AddrPort{}
	}
	return unmap(ip.AddrPort())
}

func unmap(a netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(a.Addr().Unmap(), a.Port())
}
