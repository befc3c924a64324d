package egress

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// Rules are the value of --fetch-allow. A nil *Rules is for development on one machine: it allows
// all addresses but link-local ones.
type Rules struct {
	public    bool
	ranges    []netip.Prefix // on all ports
	ports     []portRange
	isDefault bool // the flag was not given
}

// Default returns the rules of a node or gateway without the flag: only public addresses. A Worker
// may fetch a URL that a visitor has chosen, and many services trust their machine or network.
func Default() *Rules { return &Rules{public: true, isDefault: true} }

// Parse reads a list of "public", ranges and addresses, or the single word "none". A range or an
// address may have a port.
func Parse(list []string) (*Rules, error) {
	const remedy = "give public, ranges such as 10.0.0.0/8, or none"
	if len(list) == 0 {
		return nil, errors.New("the list is empty; " + remedy)
	}
	r := new(Rules)
	for _, entry := range list {
		switch entry = strings.TrimSpace(entry); strings.ToLower(entry) {
		case "none":
			if len(list) > 1 {
				return nil, errors.New("none cannot be combined with other entries")
			}
		case "public":
			r.public = true
		default:
			text, port := cutPort(entry)
			p, err := parseRange(text)
			if err != nil {
				return nil, fmt.Errorf("%.60q is not an IP address or range; %s", entry, remedy)
			}
			if err := checkRange(text, p); err != nil {
				return nil, err
			}
			if port == 0 {
				r.ranges = append(r.ranges, p)
			} else {
				r.ports = append(r.ports, portRange{p, port})
			}
		}
	}
	return r, nil
}

func parseRange(text string) (netip.Prefix, error) {
	if a, err := netip.ParseAddr(text); err == nil {
		text = fmt.Sprintf("%s/%d", a, a.BitLen())
	}
	p, err := netip.ParsePrefix(text)
	if a := unwrapIPv4(p.Addr()); a != p.Addr() && p.Bits() >= 96 {
		p = netip.PrefixFrom(a, p.Bits()-96) // Allows compares the IPv4 form
	}
	return p.Masked(), err
}

// checkRange refuses an entry that would allow much less or much more than it seems to.
func checkRange(entry string, p netip.Prefix) error {
	switch {
	case p.IsSingleIP() && p.Addr().IsUnspecified():
		return fmt.Errorf("%s matches no address; give public, or 0.0.0.0/0,::/0 to allow "+
			"private addresses too", entry)
	case p.Bits() == 0 && p.Addr().Is4() && strings.Contains(entry, ":"):
		return fmt.Errorf("%s stands for all IPv4 addresses, including private ones; give public "+
			"or IPv4 ranges, which also apply to this form", entry)
	}
	return nil
}

// AllowsNothing reports whether r is "none".
func (r *Rules) AllowsNothing() bool {
	return r != nil && !r.public && len(r.ranges)+len(r.ports) == 0
}

// Allows reports whether a Worker may connect to a, on all ports.
//
// Clouds serve a machine's credentials at a link-local address. So only a range that is link-local
// itself allows one: 0.0.0.0/0 does not name it.
func (r *Rules) Allows(a netip.Addr) bool {
	a = findDestination(a)
	linkLocal := a.IsLinkLocalUnicast()
	if r == nil {
		return a.IsValid() && !linkLocal
	}
	return r.public && isPublic(a) || slices.ContainsFunc(r.ranges, func(p netip.Prefix) bool {
		return p.Contains(a) && (!linkLocal || liesWithin(p, linkLocalRanges))
	})
}

// SuggestRemedy says how to allow a refused connection, and keep those that r allows. It names all
// addresses of the host, since the server may listen at only one of them, as with localhost. It
// names no range: Podman's host is link-local, and its range would include a cloud's credentials.
func (r *Rules) SuggestRemedy(refused ...netip.AddrPort) string {
	var entries []string
	for _, a := range refused {
		entries = append(entries, Normalize(a).String())
	}
	slices.Sort(entries)
	to := strings.Join(slices.Compact(entries), ",")

	switch {
	case r == nil:
		return fmt.Sprintf("start with --fetch-allow public,%s and the private ranges that "+
			"fetch needs", to)
	case r.isDefault:
		return fmt.Sprintf("start nodes and gateways with --fetch-allow public,%s", to)
	}
	return fmt.Sprintf("add %s to --fetch-allow", to)
}

// findDestination returns the address that a connection to a reaches, in its plainest form.
func findDestination(a netip.Addr) netip.Addr {
	switch a = unwrapIPv4(a.WithZone("")); a {
	case netip.IPv4Unspecified():
		return netip.AddrFrom4([4]byte{127, 0, 0, 1})
	case netip.IPv6Unspecified():
		return netip.IPv6Loopback()
	}
	return a
}

// unwrapIPv4 returns the IPv4 address that a mapped or NAT64 address stands for, or else a.
//
// In localNAT64, each network chooses where the IPv4 address lies. The usual place is only a guess
// there: enough to refuse a link-local address, but not to take one for public.
func unwrapIPv4(a netip.Addr) netip.Addr {
	b := a.As16()
	inner := netip.AddrFrom4([4]byte(b[12:]))
	if nat64.Contains(a) || localNAT64.Contains(a) && inner.IsLinkLocalUnicast() {
		return inner
	}
	return a.Unmap()
}

func isPublic(a netip.Addr) bool {
	return a.IsGlobalUnicast() && !a.IsPrivate() && (a.Is4() || globalIPv6.Contains(a)) &&
		!liesWithin(netip.PrefixFrom(a, a.BitLen()), reservedRanges)
}

func liesWithin(p netip.Prefix, ranges []netip.Prefix) bool {
	return slices.ContainsFunc(ranges, func(outer netip.Prefix) bool {
		return outer.Bits() <= p.Bits() && outer.Contains(p.Addr())
	})
}

var (
	nat64           = netip.MustParsePrefix("64:ff9b::/96")
	localNAT64      = netip.MustParsePrefix("64:ff9b:1::/48")
	globalIPv6      = netip.MustParsePrefix("2000::/3")
	linkLocalRanges = mustParseRanges("169.254.0.0/16", "fe80::/10")

	// reservedRanges are not public, although package netip calls them global and not private.
	reservedRanges = mustParseRanges(
		"0.0.0.0/8", "240.0.0.0/4",
		"100.64.0.0/10",             // carriers' NAT, and many VPNs
		"198.18.0.0/15",             // benchmarks
		"192.0.0.0/24", "2001::/23", // protocols, such as Teredo
		"192.88.99.0/24", "2002::/16", // 6to4, which leads to any IPv4 address
		"192.0.2.0/24", "198.51.100.0/24", "203.0.113.0/24", // documentation
		"2001:db8::/32", "3fff::/20",
	)
)

func mustParseRanges(texts ...string) (ranges []netip.Prefix) {
	for _, text := range texts {
		ranges = append(ranges, netip.MustParsePrefix(text))
	}
	return ranges
}
