package inmem

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"
)

// Limits of a network.
const (
	window       = 256 << 10        // bytes of a stream, in one direction, in flight or unread
	backlog      = 128              // streams that wait to be accepted by one listener
	packetQueue  = 1024             // packets of one port that wait to be read
	packetFlight = 1024             // packets in flight to one port
	maxPacket    = 65507            // largest packet in bytes, as with UDP
	unackedTime  = 10 * time.Second // a stream fails when its bytes have not arrived for this long
	connectTime  = 2 * time.Minute  // how long an attempt to connect waits for an answer
)

// Network is a set of hosts. Its methods, and those of everything in it, are safe for concurrent
// use.
type Network struct {
	mu    sync.Mutex
	rng   *rand.Rand
	hosts map[netip.Addr]*Host
	paths map[route]*path
	// changed is closed and replaced when blocked dials should retry.
	changed chan struct{}
}

// route is one direction between two hosts.
type route struct{ from, to *Host }

// path is the state of a route.
type path struct {
	route
	back     *path // the other direction
	cut      bool
	min, max time.Duration
	loss     float64
	line     line
	pipes    map[*pipe]struct{} // the pipes with data in flight
}

// New returns a network without hosts. The same seed gives the same delays and losses.
func New(seed uint64) *Network {
	return &Network{
		rng:     rand.New(rand.NewPCG(seed, 0)),
		hosts:   make(map[netip.Addr]*Host),
		paths:   make(map[route]*path),
		changed: make(chan struct{}),
	}
}

// Host adds a machine with its own IP address.
func (n *Network) Host(ip string) (*Host, error) {
	a, err := netip.ParseAddr(ip)
	if err != nil || a.IsUnspecified() || a.Zone() != "" {
		return nil, fmt.Errorf("inmem: host %q: want an IP address such as 10.0.0.1", ip)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.hosts[a] != nil {
		return nil, fmt.Errorf(
			"inmem: host %s already exists: give each host its own address", a)
	}
	h := &Host{
		n:         n,
		ip:        a,
		next:      firstPort,
		listeners: make(map[uint16]*listener),
		packets:   make(map[uint16]*packetConn),
		conns:     make(map[*conn]struct{}),
	}
	n.hosts[a] = h
	return h, nil
}

// path returns the state of the route between two hosts. The caller must hold the lock.
func (n *Network) path(from, to *Host) *path {
	r := route{from, to}
	if p := n.paths[r]; p != nil {
		return p
	}
	p := &path{route: r, pipes: make(map[*pipe]struct{})}
	n.paths[r], p.back = p, p
	if from != to {
		p.back = &path{route: route{to, from}, back: p, pipes: make(map[*pipe]struct{})}
		n.paths[p.back.route] = p.back
	}
	return p
}

// blocked reports whether nothing can pass. A running host always reaches itself.
func (p *path) blocked() bool {
	return p.from.off || p.to.off || p.from != p.to && (p.cut || p.from.unplugged || p.to.unplugged)
}

// delay returns a random delay for what is sent next. The caller must hold the lock.
func (n *Network) delay(p *path) time.Duration {
	if p.max <= p.min {
		return p.min
	}
	return p.min + time.Duration(n.rng.Int64N(int64(p.max-p.min)+1))
}

// Cut blocks both directions between two hosts, as if every packet were dropped. Streams stay open
// and what is written to them waits. Packets are lost, and attempts to connect wait.
func (n *Network) Cut(a, b *Host) {
	n.change(func() { n.path(a, b).cut, n.path(b, a).cut = true, true })
}

// CutOneWay blocks one direction. Streams still carry what is sent the other way. It is not
// acknowledged, so they fail after a while.
func (n *Network) CutOneWay(from, to *Host) { n.change(func() { n.path(from, to).cut = true }) }

// Heal ends Cut and CutOneWay between two hosts.
func (n *Network) Heal(a, b *Host) {
	n.change(func() { n.path(a, b).cut, n.path(b, a).cut = false, false })
}

// Delay sets the latency between two hosts to a random time from least to most. It applies in both
// directions to data sent from now on. Streams stay in order; packets may overtake each other.
func (n *Network) Delay(a, b *Host, least, most time.Duration) {
	n.change(func() {
		for _, p := range [...]*path{n.path(a, b), n.path(b, a)} {
			p.min, p.max = max(least, 0), max(least, most, 0)
		}
	})
}

// Lose drops a share of the packets between two hosts, from 0 to 1, in both directions. Streams do
// not notice, because they send lost data again.
func (n *Network) Lose(a, b *Host, share float64) {
	n.change(func() { n.path(a, b).loss, n.path(b, a).loss = share, share })
}

// Reset resets all streams between two hosts, so both ends get an error. It returns how many there
// were.
func (n *Network) Reset(a, b *Host) (count int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range a.conns {
		if c.peer.host == b {
			c.fail(errReset)
			c.peer.fail(errReset)
			count++
		}
	}
	return count
}

// change runs f under the lock, and then delivers the data that f has unblocked.
func (n *Network) change(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
	n.unblock()
}

// unblock delivers data that is no longer held back. The caller must hold the lock.
func (n *Network) unblock() {
	for _, p := range n.paths {
		for s := range p.pipes {
			s.advance()
		}
	}
	n.tryAgain()
}

// tryAgain wakes blocked dials. The caller must hold the lock.
func (n *Network) tryAgain() {
	close(n.changed)
	n.changed = make(chan struct{})
}
