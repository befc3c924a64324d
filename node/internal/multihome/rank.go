package multihome

import (
	"net/netip"
	"slices"
)

// Networks are a machine's private addresses, each with the length of its network's prefix.
type Networks []netip.Prefix

// Nearest returns ip if the machine has it, or else the machine's address on the network of ip.
func (ns Networks) Nearest(ip netip.Addr) (own netip.Addr, ok bool) {
	for _, n := range ns {
		if n.Addr() == ip || !ok && n.Contains(ip) {
			own, ok = n.Addr(), true
		}
	}
	return own, ok
}

// route leads to one address of a seed.
type route struct {
	from    netip.Addr
	to      netip.AddrPort
	answers bool // a connection was accepted or refused
	listens bool // it was accepted
}

func (r route) isSelf() bool  { return r.from == r.to.Addr() }
func (r route) isOther() bool { return !r.isSelf() }

// seedCount returns how many seeds have a matching route from an address.
func seedCount(seeds [][]route, from netip.Addr, matches func(route) bool) (count int) {
	for _, routes := range seeds {
		if slices.ContainsFunc(routes, func(r route) bool { return r.from == from && matches(r) }) {
			count++
		}
	}
	return count
}

// sourceCount returns how many of the machine's addresses have a matching route.
func (ns Networks) sourceCount(seeds [][]route, matches func(route) bool) (count int) {
	for _, n := range ns {
		count += min(1, seedCount(seeds, n.Addr(), matches))
	}
	return count
}

// best returns the address that reaches the most seeds, or usual if no other is better.
//
// Seeds count, not their addresses: on a shared network, one name may lead to many strangers. The
// node's own name counts last, because it also resolves on networks that no other node has.
func (ns Networks) best(seeds [][]route, usual netip.Addr) netip.Addr {
	best := usual
	highest := make([]int, 5)
	for _, n := range ns {
		from := n.Addr()
		isNeighbour := func(r route) bool { return r.isOther() && n.Contains(r.to.Addr()) }
		score := []int{
			seedCount(seeds, from, func(r route) bool { return r.answers }),
			seedCount(seeds, from, func(r route) bool { return r.listens }),
			seedCount(seeds, from, isNeighbour),
			seedCount(seeds, from, route.isOther),
			seedCount(seeds, from, route.isSelf),
		}
		if c := slices.Compare(score, highest); c > 0 || c == 0 && from == usual {
			best, highest = from, score
		}
	}
	return best
}

// isSettled reports whether names that resolve later are unlikely to change the choice.
func (ns Networks) isSettled(seeds [][]route) bool {
	for _, n := range ns {
		if 2*seedCount(seeds, n.Addr(), route.isOther) > len(seeds) {
			return true
		}
	}

	if slices.ContainsFunc(seeds, func(routes []route) bool { return len(routes) == 0 }) {
		return false
	}
	return ns.sourceCount(seeds, route.isOther) > 0 || ns.sourceCount(seeds, route.isSelf) <= 1
}
