package peercred

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// The structures inet_diag_sockid, inet_diag_req_v2 and inet_diag_msg: see sock_diag(7).
type (
	diagID struct {
		SourcePort, DestinationPort [2]byte
		Source, Destination         [16]byte
		Interface                   uint32
		Cookie                      uint64
	}
	diagRequest struct {
		Family, Protocol, _, _ uint8
		States                 uint32
		ID                     diagID
	}
	diagReply struct {
		Family, State, _, _ uint8
		ID                  diagID
		_, _, _, UID, Inode uint32
	}
)

const (
	tcpListen     = 10 // TCP_LISTEN
	loopbackIndex = 1  // the same in every network namespace
)

// findTCP returns the socket at local that is connected to remote, or else the listener at local.
func findTCP(local, remote netip.AddrPort) (socket, error) {
	return find(unix.IPPROTO_TCP, local, remote)
}

// findUDP returns the socket at local that would receive a packet from remote.
func findUDP(local, remote netip.AddrPort) (socket, error) {
	return find(unix.IPPROTO_UDP, remote, local) // for UDP, the kernel swaps the two
}

func find(protocol uint8, source, destination netip.AddrPort) (socket, error) {
	if !source.IsValid() || source.Addr().BitLen() != destination.Addr().BitLen() {
		return socket{}, errNoOwner
	}

	req := diagRequest{Family: unix.AF_INET6, Protocol: protocol, States: math.MaxUint32,
		ID: diagID{Interface: loopbackIndex, Cookie: math.MaxUint64}}
	if source.Addr().Is4() { // this also finds an IPv6 socket with mapped addresses
		req.Family = unix.AF_INET
	}
	copy(req.ID.Source[:], source.Addr().AsSlice())
	copy(req.ID.Destination[:], destination.Addr().AsSlice())
	binary.BigEndian.PutUint16(req.ID.SourcePort[:], source.Port())
	binary.BigEndian.PutUint16(req.ID.DestinationPort[:], destination.Port())

	reply, err := ask(req)
	if errors.Is(err, unix.ENOENT) {
		return socket{}, errNoOwner
	} else if err != nil {
		return socket{}, fmt.Errorf("cannot find the user of a connection: %w", err)
	}

	local := netip.AddrFrom16(reply.ID.Source).Unmap()
	if reply.Family == unix.AF_INET {
		local = netip.AddrFrom4([4]byte(reply.ID.Source[:4]))
	}
	return socket{local: local, uid: reply.UID, isListening: reply.State == tcpListen,
		isHeld: reply.Inode != 0}, nil
}

// ask looks one socket up in the kernel's hash table. A dump would walk all sockets instead.
func ask(req diagRequest) (reply diagReply, err error) {
	data, err := binary.Append(nil, binary.NativeEndian, req)
	if err != nil {
		return reply, err
	}
	c, err := netlink.Dial(unix.NETLINK_SOCK_DIAG, nil)
	if err != nil {
		return reply, err
	}
	defer c.Close()

	replies, err := c.Execute(netlink.Message{Data: data,
		Header: netlink.Header{Type: unix.SOCK_DIAG_BY_FAMILY, Flags: netlink.Request}})
	if err != nil {
		return reply, err
	}
	if len(replies) != 1 {
		return reply, unix.EOPNOTSUPP
	}
	_, err = binary.Decode(replies[0].Data, binary.NativeEndian, &reply)
	return reply, err
}

// lasting are the errors of a kernel without sock_diag, and of a sandbox that forbids it.
var lasting = []error{ErrStranger, unix.EAFNOSUPPORT, unix.EPROTONOSUPPORT, unix.ESOCKTNOSUPPORT,
	unix.EOPNOTSUPP, unix.ENOSYS, unix.EINVAL, unix.EPERM, unix.EACCES}

// probe looks up two sockets of this process. Only a lasting error counts, or a shortage of file
// descriptors at this moment would turn the checks off for good.
func probe() error {
	if isUnmapped(uint32(os.Geteuid())) {
		return errors.New("in this user namespace, outside users have the ID of the process's user")
	}

	var errs []error
	if ln, err := net.Listen("tcp", "127.0.0.1:0"); err == nil {
		defer ln.Close()
		_, err = findTCP(addrPort(ln.Addr()), addrPort(ln.Addr()))
		errs = append(errs, err)
	}
	if c, err := net.ListenPacket("udp", "127.0.0.1:0"); err == nil {
		defer c.Close()
		_, err = findUDP(addrPort(c.LocalAddr()), addrPort(c.LocalAddr()))
		errs = append(errs, err)
	}

	err := errors.Join(errs...)
	if slices.ContainsFunc(lasting, func(e error) bool { return errors.Is(err, e) }) {
		return errors.New("the kernel or a sandbox does not offer sock_diag over AF_NETLINK, " +
			"which names the user of a connection")
	}
	return nil
}

// isUnmapped reports whether uid is the ID that this user namespace shows for all users outside it.
func isUnmapped(uid uint32) bool { return int64(uid) == unmappedID() }

// unmappedID is -1 if the namespace has all users, as the machine's first one does.
var unmappedID = sync.OnceValue(func() int64 {
	ranges, err := os.ReadFile("/proc/self/uid_map")
	if err != nil || slices.Contains(strings.Fields(string(ranges)), "4294967295") {
		return -1
	}

	text, _ := os.ReadFile("/proc/sys/kernel/overflowuid")
	if id, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64); err == nil {
		return id
	}
	return 65534
})
