package egress

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// Rules are the value of --fetch-allow. A nil *Rules allows all addresses but link-local ones.
type Rules struct {
	public bool
	ranges []netip.Prefix
}

// Parse reads a list of "public", ranges and addresses, or the single word "none".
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
			p, err := parseRange(entry)
			if err != nil {
				return nil, fmt.Errorf("%.60q is not an IP address or range; %s", entry, remedy)
			}
			r.ranges = append(r.ranges, p)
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

// AllowsNothing reports whether r is "none".
func (r *Rules) AllowsNothing() bool { return r != nil && !r.public && len(r.ranges) == 0 }

// Allows reports whether a Worker may connect to a.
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
func unwrapIPv4(a netip.Addr) netip.Addr {
	if nat64.Contains(a) {
		return netip.AddrFrom4([4]byte(a.AsSlice()[12:]))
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
