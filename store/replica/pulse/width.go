package pulse

import (
	"time"

	"github.com/ringfence/ringfence/ring"
)

// Pulses overtake the appends that wait for a narrow link, so round trips do not show it. A backlog
// does, but a load that no link can carry causes one too. So a node whose links are full tells its
// peers at what rate, and they measure their own links with probes that take the path of appends.
// A node that has stepped aside has no backlog any more, and probes until its links are wider.

const (
	widthPatience = 3 * time.Second // for so long links must be full, and narrower than others
	widthFactor   = 4               // a link that is clearly wider carries so many times as much
	fullTime      = time.Second     // of a queue without a break, until its link counts as full

	// ampleRate is the rate, in bytes per second, from which no link is narrow. Above it, disks and
	// CPUs may be the limit.
	ampleRate = 16 << 20

	leastProbe = 64 << 10 // a smaller one would fit into the burst that a traffic shaper allows
	probeShare = 8        // a probe is what the narrow links carry in this part of a second
	probePause = 3 * time.Second
	probeCost  = 20 // the pause after a slow probe is so many times as long as that took

	// baseRise lets a link's least round trip follow a route that has become longer.
	baseRise = time.Millisecond / 4
)

// Link is the state of the appends to one peer.
type Link struct {
	Delivered int64 // bytes that the peer has acknowledged, in all
	Backlog   bool  // appends wait for the link, not counting a probe
	Probing   bool  // a probe is not acknowledged yet
	Open      bool  // the link takes probes, and seems alive
}

// width is what is known about the link to one peer.
type width struct {
	Link
	rate  int64         // in bytes per second; 0: unknown
	waits bool          // there is a backlog, or round trips show a queue on the way
	full  bool          // that has lasted, and rate is what the link carried meanwhile
	base  time.Duration // the round trip without a queue

	// The start of the measurement under way, and Delivered then.
	since  time.Duration
	before int64

	nextProbe time.Duration
}

func (w *width) noteTrip(trip time.Duration) {
	if w.base += baseRise; w.base == baseRise || trip < w.base {
		w.base = max(trip, 1)
	}
}

// measure sets the rate from what was delivered in a time.
func (w *width) measure(l Link, took time.Duration) {
	w.rate = max(int64(float64(l.Delivered-w.before)/max(took, time.Millisecond).Seconds()), 1)
}

// NoteLink reports the state of a link. Call it before each Tick, and as soon as a probe has ended.
func (m *Monitor) NoteLink(now time.Duration, to ring.NodeID, l Link) {
	p := m.findPeer(to)
	if p == nil {
		return
	}
	w, took := &p.width, now-p.width.since
	waits := l.Open && (l.Backlog || !w.Probing && p.heard-p.sent > w.base+m.timing.Tick)
	switch {
	case !l.Open:
		w.rate, l = 0, Link{}
	case waits && w.waits:
		if took >= fullTime && l.Delivered > w.before {
			w.measure(l, took)
			w.full, w.since, w.before = true, now, l.Delivered
		}
	case waits:
		w.since, w.before = now, l.Delivered
	case w.Probing && !l.Probing && l.Delivered > w.before:
		w.measure(l, took-w.base)
		w.nextProbe = now + max(probePause, probeCost*took)
	}
	w.Link, w.waits, w.full = l, waits, w.full && waits
}

// NoteThrottle reports that this node's disk makes its peers wait. Their links then seem narrow,
// and this node would be no better an owner.
func (m *Monitor) NoteThrottle(now time.Duration) { m.throttled = now }

// Probe calls send for each link on which so many bytes should go now, only to measure it. It sends
// nothing while no node's links are full or narrow. Call it after Tick.
func (m *Monitor) Probe(send func(to ring.NodeID, bytes int)) {
	asked := m.own.Full
	for i := range m.peers {
		if p := &m.peers[i]; m.hears(p) {
			asked = max(asked, p.Full)
		}
	}
	if asked > 0 {
		m.probed = m.now
	}
	for i := range m.peers {
		switch p, w := &m.peers[i], &m.peers[i].width; {
		case asked == 0 && !w.full && m.now-m.probed > mostCalm:
			w.rate = 0 // too old to judge by
		case asked == 0, !w.Open, w.waits, w.Probing, m.now < w.nextProbe:
		case m.own.Full > 0 || p.Full == 0:
			w.Probing, w.since, w.before = true, m.now, w.Delivered
			send(p.Node, int(max(asked/probeShare, leastProbe)))
		}
	}
}

// judgeWidth looks for the sign of narrow links. One full link is none: a commit needs only the
// other follower.
func (m *Monitor) judgeWidth(beat time.Duration, heard int) {
	var best int64
	full, backlogs := 0, 0
	for i := range m.peers {
		if p := &m.peers[i]; m.hears(p) {
			best = max(best, p.width.rate)
			if p.width.full {
				full++
			}
			if p.width.Backlog {
				backlogs++
			}
		}
	}
	switch {
	case m.narrow.confirmed: // Full stays the rate that was too low
	case full >= witnesses && best < ampleRate && m.lag < m.timing.Tick/2:
		m.own.Full = best
	default:
		m.own.Full = 0
	}
	m.own.Rate = best
	if m.throttled != 0 && m.now-m.throttled < widthPatience {
		m.own.Rate = 0
	}
	low := m.own.Full
	// Links that have become wider end the verdict, even if others are wider still.
	m.narrow.observe(m.now, beat, low > 0 && best < widthFactor*low &&
		(backlogs >= witnesses || m.narrow.confirmed) &&
		m.isOutdone(&m.narrow, heard, func(p *peer) bool { return p.Rate >= widthFactor*low }))
}

// wouldQueue reports whether the load that fills this node's links would fill a peer's too. Then
// that peer's quick round trips say nothing.
func (m *Monitor) wouldQueue(p *peer) bool {
	return !m.links.confirmed && p.Rate > 0 && p.Rate < widthFactor*m.own.Full
}
