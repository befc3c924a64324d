package sim

import "time"

// A link leads from one node to another, in one direction. It has two connections, because a node
// may have opened a new one while the old one still delivers messages. Each connection keeps its
// messages in order, but messages on different connections can overtake each other.
type link [2]connection

type connection struct {
	lag  time.Duration // extra delay of every message
	last time.Duration // when the newest message arrives
}

// slowLinks delays some connections for the time d.
func (n *network) slowLinks(d time.Duration) {
	w := n.w
	w.count(slowLinks)
	share := 0.1 + 0.5*w.rng.Float64()
	n.lags(func() time.Duration {
		if !w.chance(share) {
			return 0
		}
		return w.mostlyShort(timing.Tick/5, 2*timing.Election())
	})
	mine := w.slowed
	w.trace("slow links", mine, uint64(d), 0)
	w.after(d, func() {
		if w.slowed == mine {
			n.quickLinks()
		}
	})
}

// quickLinks ends all delays. Messages that are already on their way still arrive late.
func (n *network) quickLinks() { n.lags(func() time.Duration { return 0 }) }

func (n *network) lags(of func() time.Duration) {
	n.w.slowed++
	for from := range n.w.nodes {
		for to := range n.w.nodes {
			for i := range n.links[from][to] {
				n.links[from][to][i].lag = of()
			}
		}
	}
}

// connection returns the connection for the next message of a link.
func (n *network) connection(from, to int) *connection {
	if !n.w.faulty(twoConnections) || n.w.chance(0.5) {
		return &n.links[from][to][0]
	}
	n.w.count(twoConnections)
	return &n.links[from][to][1]
}
