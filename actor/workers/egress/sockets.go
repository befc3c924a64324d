package egress

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// portRange is an entry that names a port.
type portRange struct {
	netip.Prefix
	port uint16
}

// cutPort splits an entry such as 10.0.5.0/24:5432 or [::1]:5432. Without a valid port, it returns
// the whole entry and 0. So ::1:5432 stays the address that it is.
func cutPort(entry string) (text string, port uint16) {
	at := strings.LastIndexByte(entry, ':')
	n, err := strconv.ParseUint(entry[at+1:], 10, 16)
	if at < 0 || err != nil || n == 0 {
		return entry, 0
	}
	switch text = entry[:at]; {
	case strings.HasPrefix(text, "[") && strings.Count(text, "]") == 1:
		return strings.Replace(text[1:], "]", "", 1), uint16(n)
	case strings.Contains(text, "/") || !strings.Contains(text, ":"):
		return text, uint16(n)
	}
	return entry, 0
}

// narrow returns the rules for one port. r is not nil.
func (r *Rules) narrow(port uint16) *Rules {
	here := &Rules{public: r.public, ranges: slices.Clone(r.ranges)}
	for _, p := range r.ports {
		if p.port == port {
			here.ranges = append(here.ranges, p.Prefix)
		}
	}
	return here
}

// AllowsFetch reports whether fetch may connect to an address and port.
func (r *Rules) AllowsFetch(to netip.AddrPort) bool {
	return r.Allows(to.Addr()) || r != nil && r.narrow(to.Port()).Allows(to.Addr())
}

// AllowsSomePort reports whether fetch may connect to any port of an address.
func (r *Rules) AllowsSomePort(a netip.Addr) bool {
	return r.Allows(a) || r != nil && slices.ContainsFunc(r.ports, func(p portRange) bool {
		return r.narrow(p.port).Allows(a)
	})
}

// AllowsSocket reports whether a TCP socket may connect to an address and port.
//
// A socket speaks any protocol, and many services trust their machine or network. So an address
// that is not public needs an entry that names it or its range: neither a nil *Rules nor 0.0.0.0/0
// does.
func (r *Rules) AllowsSocket(to netip.AddrPort) bool {
	public := isPublic(findDestination(to.Addr()))
	if r == nil {
		return public
	}
	here := r.narrow(to.Port())
	if !public {
		here.ranges = slices.DeleteFunc(here.ranges,
			func(p netip.Prefix) bool { return p.Bits() == 0 })
	}
	return here.Allows(to.Addr())
}

// Normalize returns what a connection to an address reaches, in its plainest form.
func Normalize(to netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(findDestination(to.Addr()), to.Port())
}
