package gossip

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringfence/ringfence/ring"
)

// A node adds its time of day to each exchange of state, such as a join, and to each answer to a
// probe. Versions before 0.3.0 send none, and ignore it.

// farClock is how far a clock may be from the median. It is far above the delay of a packet.
const farClock = time.Minute

// reading is another node's time of day, and when it arrived.
type reading struct{ told, heard time.Time }

// ClockIsFar reports whether this node's clock is far from the median of the members in view.
func (g *Gossip) ClockIsFar() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	offsets := make([]time.Duration, 1, 16) // the first is this node's own
	for _, r := range g.clocks {
		// A reading ages by the monotonic clock, so a jump of the time of day shows at once.
		offsets = append(offsets, r.told.Add(now.Sub(r.heard)).Sub(now))
	}
	return isFarFromMedian(offsets)
}

// isFarFromMedian reports whether 0 is far from the middle offset, or from either of two middle
// ones: if two halves disagree, nothing says which is right.
func isFarFromMedian(offsets []time.Duration) bool {
	slices.Sort(offsets)
	return offsets[(len(offsets)-1)/2] < -farClock || offsets[len(offsets)/2] > farClock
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

func (d delegate) AckPayload() []byte { return encodeClock(d.g.cfg.Node, time.Now()) }

func (d delegate) LocalState(bool) []byte            { return d.AckPayload() }
func (d delegate) MergeRemoteState(b []byte, _ bool) { d.g.noteClock(b) }

func (d delegate) NotifyPingComplete(_ *memberlist.Node, _ time.Duration, b []byte) {
	d.g.noteClock(b)
}
