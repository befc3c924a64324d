package multihome

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"syscall"
	"time"
)

const (
	lookupTime  = 3 * time.Second
	lookupPause = 500 * time.Millisecond
	probeTime   = time.Second
	maxRoutes   = 16 // of one seed
)

// sharedSpace is the range of RFC 6598, which overlay networks use.
var sharedSpace = netip.MustParsePrefix("100.64.0.0/10")

// Local returns this machine's private IPv4 networks, or without any, those of IPv6.
func Local() Networks {
	var v4, v6 Networks
	all, _ := net.InterfaceAddrs() // without them, there is nothing to choose from
	for _, a := range all {
		switch p, _ := netip.ParsePrefix(a.String()); {
		case !p.Addr().IsPrivate() && !sharedSpace.Contains(p.Addr()):
		case p.Addr().Is4():
			v4 = append(v4, p)
		default:
			v6 = append(v6, p)
		}
	}

	if len(v4) == 0 {
		return v6
	}
	return v4
}

// Choose returns the address that reaches the seeds (HOST:PORT), or else usual. The name of
// a container resolves only once that runs, so Choose waits for names: up to patience, or a quarter
// of it if some other node is known. isGuess says that it has waited in vain. Closing stop ends
// the wait.
func (ns Networks) Choose(seeds []string, usual netip.Addr, patience time.Duration,
	stop <-chan struct{}) (_ netip.Addr, isGuess bool) {
	routes, isGuess := ns.awaitRoutes(seeds, patience, stop, resolve)
	if ns.sourceCount(routes, route.isOther) > 1 {
		probeAll(routes)
	}
	return ns.best(routes, usual), isGuess
}

func (ns Networks) awaitRoutes(seeds []string, patience time.Duration, stop <-chan struct{},
	resolve func(seed string) []route) (routes [][]route, inVain bool) {
	routes = make([][]route, len(seeds))
	for began := time.Now(); ; {
		var wg sync.WaitGroup
		for i, seed := range seeds {
			wg.Go(func() { routes[i] = resolve(seed) })
		}
		wg.Wait()

		waited := time.Since(began)
		if ns.isSettled(routes) || ns.sourceCount(routes, route.isOther) > 0 && waited >= patience/4 {
			return routes, false
		}
		if waited >= patience {
			return routes, true
		}

		select {
		case <-stop:
			return routes, false
		case <-time.After(lookupPause):
		}
	}
}

// resolve returns no route for a seed that does not resolve. Gossip reports why.
func resolve(seed string) (routes []route) {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTime)
	defer cancel()

	host, service, _ := net.SplitHostPort(seed)
	port, _ := strconv.ParseUint(service, 10, 16)
	all, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	for _, ip := range all[:min(len(all), maxRoutes)] {
		r := route{to: netip.AddrPortFrom(ip.Unmap(), uint16(port))}
		if c, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(r.to)); err == nil {
			r.from = c.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
			_ = c.Close() // it has sent nothing
		}
		routes = append(routes, r)
	}
	return routes
}

// probeAll tries the routes. A refusal is an answer too, since the seed may still be starting.
func probeAll(seeds [][]route) {
	var wg sync.WaitGroup
	for _, routes := range seeds {
		for i, r := range routes {
			if r.isSelf() {
				continue
			}
			wg.Go(func() {
				c, err := net.DialTimeout("tcp", r.to.String(), probeTime)
				routes[i].listens = err == nil
				routes[i].answers = err == nil || errors.Is(err, syscall.ECONNREFUSED)
				if err == nil {
					_ = c.Close()
				}
			})
		}
	}
	wg.Wait()
}
