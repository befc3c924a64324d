package inmem

import (
	"slices"
	"time"
)

// A stream's turn lasts for turnTime, or for minTurnBytes if those take longer.
const (
	turnTime     = time.Millisecond
	minTurnBytes = 1500
)

// Limit sets the bandwidth between two hosts, for each direction; 0 means no limit. The streams
// take turns, and a large write arrives bit by bit, as with TCP. The time of Delay comes on top.
// Packets are not limited.
func (n *Network) Limit(a, b *Host, bytesPerSecond int) {
	n.change(func() {
		n.path(a, b).line.rate = max(bytesPerSecond, 0)
		n.path(b, a).line.rate = max(bytesPerSecond, 0)
	})
}

// line shares the bandwidth of a path among its streams. The network's lock guards it.
type line struct {
	rate    int       // bytes per second; 0: no limit
	waiting []*pipe   // in the order of their turns
	free    time.Time // end of the current turn; zero if the line is idle
}

// enqueue lets a segment wait for its pipe's turn.
func (l *line) enqueue(p *pipe, s segment) {
	p.unsent = append(p.unsent, s)
	if !slices.Contains(l.waiting, p) {
		l.waiting = append(l.waiting, p)
	}
	if l.free.IsZero() {
		l.free = time.Now()
		l.runTurn()
	}
}

// runTurn sends a piece of the first pipe, and sets a timer for the next turn. A turn begins where
// the last one ended, so a late timer costs no bandwidth.
func (l *line) runTurn() {
	if len(l.waiting) == 0 {
		l.free = time.Time{}
		return
	}
	p, room := l.waiting[0], window
	if l.rate > 0 {
		room = max(l.rate/int(time.Second/turnTime), minTurnBytes)
	}
	for room > 0 && len(p.unsent) > 0 {
		s := p.takeUnsent(room)
		room -= len(s.data)
		if l.rate > 0 {
			l.free = l.free.Add(time.Duration(len(s.data)) * time.Second / time.Duration(l.rate))
		}
		p.launch(s, l.free)
	}
	p.advance()
	p.after(time.Until(l.free), func(*time.Timer) {
		l.waiting = slices.Delete(l.waiting, 0, 1)
		if len(p.unsent) > 0 {
			l.waiting = append(l.waiting, p)
		}
		l.runTurn()
	})
}

// takeUnsent removes the first unsent segment, or its first n bytes if it has more.
func (p *pipe) takeUnsent(n int) segment {
	s := p.unsent[0]
	if len(s.data) > n {
		p.unsent[0].data = s.data[n:]
		return segment{data: s.data[:n]}
	}
	p.unsent[0] = segment{}
	p.unsent = p.unsent[1:]
	return s
}
