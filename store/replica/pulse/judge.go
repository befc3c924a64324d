package pulse

import (
	"slices"
	"time"
)

const (
	linkElections = 4               // for so many election timeouts links must be slow
	diskPatience  = 5 * time.Second // and for so long a disk: good ones also pause now and then

	slowSync   = 150 * time.Millisecond
	syncFactor = 4           // a disk that is clearly quicker is so many times as quick
	syncPause  = time.Second // between fsyncs that only measure

	byteTime  = 40 * time.Nanosecond // any disk may take so long for a byte: 25 MB/s
	bulkBytes = 256 << 10            // a write of this size keeps the links busy
	cpuWaits  = 4                    // how often a pulse or a write waits for this node's CPU

	// witnesses is the least number of quicker peers. A single one is no majority of any group, so
	// its commits would still wait for the slow node.
	witnesses = 2
)

// judgeNode looks for the signs of this moment, and updates the node's state.
func (m *Monitor) judgeNode() {
	var heard int
	m.own.Trip, heard = m.measureTrip()
	trip := m.own.Trip - cpuWaits*m.lag
	sync := max(m.syncs[0].excess, m.syncs[1].excess) - cpuWaits*m.lag

	beat := time.Duration(m.timing.HeartbeatTicks) * m.timing.Tick
	gapless := m.timing.Lease() - beat // with a longer round trip, a lease ends before its renewal
	slowTrip := m.timing.Lease() / 2
	if m.now < m.bulkUntil && !m.links.confirmed {
		slowTrip = gapless
	}
	m.links.observe(m.now, beat, trip > slowTrip && m.isOutdone(&m.links, heard,
		func(p *peer) bool {
			return p.Trip > 0 && p.Trip <= min(trip-beat, gapless) && !m.wouldQueue(p)
		}))
	m.disk.observe(m.now, beat, sync > slowSync && m.isOutdone(&m.disk, heard,
		func(p *peer) bool { return p.Sync > 0 && p.Sync <= sync/syncFactor }))
	m.far.observe(m.now, beat, trip > m.timing.Lease())
	m.clock.observe(m.now, beat, m.wrongClock)
	m.judgeCuts(beat)
	m.judgeWidth(beat, heard)

	m.own.State = SlowLinks.keepIf(m.links.confirmed) | SlowDisk.keepIf(m.disk.confirmed) |
		WrongClock.keepIf(m.clock.confirmed) | CutOff.keepIf(m.cut.confirmed) |
		NarrowLinks.keepIf(m.narrow.confirmed) | LacksEngine.keepIf(m.lacksEngine) |
		Damaged.keepIf(m.isDamaged) |
		Doubtful.keepIf(m.narrow.confirmed && m.narrow.isLikely()) |
		Doubtful.keepIf(m.links.isLikely() || m.disk.isLikely() || m.clock.isLikely()) |
		Far.keepIf(m.far.confirmed && m.far.isLikely()) | m.own.State&ShortOfSpace
}

func (s State) keepIf(holds bool) State {
	if holds {
		return s
	}
	return 0
}

// measureTrip returns the round trip within which this node reaches half of the nodes that answer,
// counting itself, and the number of peers that answer. One slow peer does not raise it.
func (m *Monitor) measureTrip() (trip time.Duration, heard int) {
	trips := make([]time.Duration, 0, 32)
	for i := range m.peers {
		if p := &m.peers[i]; m.hears(p) {
			trips = append(trips, max(p.heard-p.sent, 1))
		}
	}
	if len(trips) == 0 {
		return 0, 0
	}
	slices.Sort(trips)
	return trips[max(len(trips)/2-1, 0)], len(trips)
}

// isOutdone reports whether enough peers are quicker than this slow node. While too few answer, the
// verdict stands: the restart of a peer cures nobody.
func (m *Monitor) isOutdone(s *symptom, heard int, isQuicker func(*peer) bool) bool {
	if heard < witnesses {
		return s.confirmed && len(m.peers) >= witnesses
	}
	quicker := 0
	for i := range m.peers {
		if p := &m.peers[i]; m.hears(p) && isQuicker(p) {
			quicker++
		}
	}
	return quicker >= witnesses && 2*quicker > heard
}
