package web

import "time"

// progress is what a stream and its connection have done since the last sweep.
type progress struct {
	reading bool // the handler waits for the body
	read    int
	blocked bool // the handler still waits in the same piece of the response
	// The connection moves at the minimum rate, or its own deadline watches it.
	receives, sends bool
}

// streamPace decides whether a stream is too slow. It is pure.
//
// Time does not count while the connection is busy. A browser starts all its requests at once, and
// on a slow link most of them wait for the others. In HTTP/1 they would wait before they begin.
type streamPace struct {
	body    pace
	blocked time.Duration
	// lagging is for how long the stream itself has been slow, whatever its connection does.
	lagging time.Duration
}

type verdict uint8

const (
	onTime verdict = iota
	slowBody
	slowReader
)

// judge takes the progress of one sweep. limit is the time for a piece of the response.
func (p *streamPace) judge(g progress, limit time.Duration) verdict {
	p.lagging += sweepEvery
	if !g.blocked && (!g.reading || g.read >= slowest) {
		p.lagging = 0
	}
	var waited time.Duration
	if g.reading && !g.receives {
		waited = sweepEvery
	}
	p.body.add(g.read, waited)
	if !g.blocked {
		p.blocked = 0
	} else if !g.sends {
		p.blocked += sweepEvery
	}
	switch {
	case p.blocked >= limit:
		return slowReader
	case g.reading && p.body.left() <= 0:
		return slowBody
	}
	return onTime
}

// isSpare reports whether a full port may give the stream's place to another request.
func (p *streamPace) isSpare() bool { return p.lagging >= pauseTime }
