package gossip

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringfence/ringfence/ring"
)

// A node adds its time of day to each exchange of state, such as a join, and to each answer to a
// probe.

// farClock is how far a clock may be from the median. It is far above the delay of a packet.
const farClock = time.Minute

// reading is another node's time of day, and when it arrived.
type reading struct{ told, heard time.Time }

// Standing says how a node's clock compares with those of the members in view.
type Standing uint8

const (
	ClockAlone    Standing = iota // no other member is in view
	ClockNear                     // it is near the median, or nobody else tells the time
	ClockSplit                    // two halves disagree, and nothing says which is right
	ClockOutvoted                 // it is far from the median
)

// ClockIsFar reports whether this node's clock is far from the median of the members in view, or
// from either of two middle clocks.
func (g *Gossip) ClockIsFar() bool { return g.CompareClock() >= ClockSplit }

// CompareClock compares this node's clock with the others.
func (g *Gossip) CompareClock() Standing {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.clocks) == 0 && len(g.members) < 2 {
		return ClockAlone
	}
	now, own := time.Now(), g.readClock()
	offsets := make([]time.Duration, 1, 16) // the first is this node's own
	for _, r := range g.clocks {
		// A reading ages by the monotonic clock, so a jump of the time of day shows at once.
		offsets = append(offsets, r.told.Add(now.Sub(r.heard)).Sub(own))
	}
	slices.Sort(offsets)
	switch low, high := offsets[(len(offsets)-1)/2], offsets[len(offsets)/2]; {
	case high < -farClock || low > farClock:
		return ClockOutvoted
	case low < -farClock || high > farClock:
		return ClockSplit
	}
	return ClockNear
}

func (g *Gossip) readClock() time.Time {
	if g.cfg.TimeOfDay != nil {
		return g.cfg.TimeOfDay()
	}
	return time.Now()
}

func encodeClock(id ring.NodeID, now time.Time) []byte {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, 16), uint64(id))
	return binary.BigEndian.AppendUint64(b, uint64(now.UnixMilli()))
}

// noteClock notes what encodeClock has made. Later versions may append to it.
func (g *Gossip) noteClock(b []byte) {
	if len(b) < 16 {
		return
	}
	id, millis := ring.NodeID(binary.BigEndian.Uint64(b)), int64(binary.BigEndian.Uint64(b[8:]))
	g.mu.Lock()
	defer g.mu.Unlock()
	if _, inView := g.members[id]; inView && id != g.cfg.Node {
		g.clocks[id] = reading{told: time.UnixMilli(millis), heard: time.Now()}
	}
}

func (d delegate) AckPayload() []byte { return encodeClock(d.g.cfg.Node, d.g.readClock()) }

func (d delegate) LocalState(bool) []byte            { return d.AckPayload() }
func (d delegate) MergeRemoteState(b []byte, _ bool) { d.g.noteClock(b) }

func (d delegate) NotifyPingComplete(_ *memberlist.Node, _ time.Duration, b []byte) {
	d.g.noteClock(b)
}
