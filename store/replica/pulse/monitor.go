package pulse

import (
	"slices"
	"time"

	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica/group"
)

// State is what a node thinks of itself. The bits travel between nodes, and keep their meanings.
type State uint16

const (
	SlowLinks   State = 1 << iota // it is sick because of its links
	SlowDisk                      // it is sick because of its disk
	Doubtful                      // it has signs of either now, whether or not it is sick yet
	Far                           // its round trips outlast a lease, however its peers fare
	WrongClock                    // it is sick because its time of day is far from the others'
	CutOff                        // it is sick because it cannot reach a node that others reach
	NarrowLinks                   // it is sick because its links carry too little
)

// ShortOfSpace says that the node's disk has less free space than its reserve. That is no sickness.
const ShortOfSpace State = 1 << 7

// LacksEngine says that the node is sick because it cannot run the code of some objects.
const LacksEngine State = 1 << 8

// Damaged says that the node is sick because some of its files are damaged.
const Damaged State = 1 << 9

// IsSick reports whether the node gives up its shards.
func (s State) IsSick() bool { return s&(SlowLinks|SlowDisk|plainVerdicts) != 0 }

// plainVerdicts are the kinds of sickness that peers see as doubt for as long as they hold.
const plainVerdicts = WrongClock | CutOff | NarrowLinks | LacksEngine | Damaged

// Vitals are what a node has measured of itself. A duration is 0 if it is unknown.
type Vitals struct {
	Node  ring.NodeID
	Trip  time.Duration // the round trip within which it reaches half of the nodes
	Sync  time.Duration // the slower of its last two fsyncs
	State State

	// Rate is what its widest link has carried when it was last measured, in bytes per second. Full
	// is the rate at which its links are full, or were when it stepped aside. Both may be 0.
	Rate, Full int64
}

// Pulse is a request for a node's vitals, or the answer. It may be lost, late or repeated.
type Pulse struct {
	Answer bool
	Sent   time.Duration // when the request left, by the clock of its sender
	Vitals Vitals        // of the node that answers
}

// peer is what the newest answer of another node has brought.
type peer struct {
	Vitals
	sent, heard time.Duration // when its request left, and when it arrived; 0 before the first
	asked       time.Duration // when the newest request left

	width    width
	told     hearsay
	inquired int // counts the peers that were considered as its witness
}

// Monitor watches one node. It is a state machine: call it from one goroutine, with the times of
// one clock.
type Monitor struct {
	timing group.Timing
	now    time.Duration // of the last Tick
	beats  int
	own    Vitals
	peers  []peer

	lag       time.Duration    // the usual wait for a CPU
	syncs     [2]measuredWrite // the last two
	synced    time.Duration    // when the last one ended
	bulkUntil time.Duration    // until then, large writes may fill the links

	wrongClock  bool
	lacksEngine bool
	isDamaged   bool
	throttled   time.Duration // see NoteThrottle
	probed      time.Duration // when probes were last wanted

	links, disk, far, clock, cut, narrow symptom
}

type measuredWrite struct {
	took   time.Duration
	excess time.Duration // the part that its size does not explain
}

// New returns the Monitor of a node that is well, and has no peers yet.
func New(self ring.NodeID, t group.Timing) *Monitor {
	links := symptom{patience: linkElections * t.Election()}
	return &Monitor{timing: t, own: Vitals{Node: self}, links: links, far: links,
		disk: symptom{patience: diskPatience}, clock: symptom{patience: t.Tick},
		cut: symptom{patience: cutPatience}, narrow: symptom{patience: widthPatience}}
}

// SetPeers names the nodes with which this one shares a group. It ignores repeats, and this node.
func (m *Monitor) SetPeers(ids []ring.NodeID) {
	m.peers = slices.DeleteFunc(m.peers, func(p peer) bool { return !slices.Contains(ids, p.Node) })
	for _, id := range ids {
		if id != m.own.Node && m.findPeer(id) == nil {
			m.peers = append(m.peers, peer{Vitals: Vitals{Node: id}})
		}
	}
}

func (m *Monitor) findPeer(id ring.NodeID) *peer {
	for i := range m.peers {
		if m.peers[i].Node == id {
			return &m.peers[i]
		}
	}
	return nil
}

// Tick judges the node, and sends requests to its peers. Call it with every heartbeat, and do not
// make up for those that a pause has cost. lag is how long the caller has waited for a CPU.
func (m *Monitor) Tick(now, lag time.Duration, send func(to ring.NodeID, p Pulse)) {
	m.now = now
	m.beats++
	m.lag += (min(lag, m.timing.Election()) - m.lag) / 4
	m.judgeNode()
	for i := range m.peers {
		if p := &m.peers[i]; m.beats%calmBeats == 0 || !m.isCalm(p) {
			p.asked = now
			send(p.Node, Pulse{Sent: now})
		}
	}
}

// calmBeats is the number of heartbeats between two requests to a calm peer. With each heartbeat,
// they would add a tenth to the traffic of a small, idle cluster.
const calmBeats = 5

// isCalm reports whether a peer has answered promptly, and neither node is in trouble.
func (m *Monitor) isCalm(p *peer) bool {
	return p.heard != 0 && p.heard >= p.asked && p.heard-p.sent < m.timing.Tick &&
		p.State|m.own.State == 0 && p.Full|m.own.Full == 0
}

// Receive handles a pulse. If ok is true, the caller sends the answer back.
func (m *Monitor) Receive(now time.Duration, from ring.NodeID, p Pulse) (answer Pulse, ok bool) {
	if !p.Answer {
		m.noteShortage(from, p)
		own := m.own
		own.State |= Doubtful.keepIf(own.State&plainVerdicts != 0)
		return Pulse{Answer: true, Sent: p.Sent, Vitals: own}, true
	}
	// A request from the future is one of an earlier process.
	if known := m.findPeer(from); known != nil && known.sent < p.Sent && p.Sent <= now {
		p.Vitals.Node = from
		known.Vitals, known.sent, known.heard = p.Vitals, p.Sent, now
		known.width.noteTrip(now - p.Sent)
	}
	return Pulse{}, false
}

// NoteSync reports a write with an fsync, and the bytes of entries written since the last report.
func (m *Monitor) NoteSync(now, took time.Duration, bytes int) {
	m.syncs[0], m.syncs[1] = measuredWrite{took, took - time.Duration(bytes)*byteTime}, m.syncs[0]
	m.own.Sync, m.synced = max(took, m.syncs[1].took, 1), now
	if bytes >= bulkBytes {
		m.NoteBulk(now)
	}
}

// NoteBulk reports that the node's own data may fill its links: a large write, or a snapshot.
func (m *Monitor) NoteBulk(now time.Duration) { m.bulkUntil = now + m.links.patience }

// NoteClock reports whether the node's time of day is wrong.
func (m *Monitor) NoteClock(wrong bool) { m.wrongClock = wrong }

// NoteEngine reports whether the node lacks the engine of some objects.
func (m *Monitor) NoteEngine(lacks bool) { m.lacksEngine = lacks }

// NoteDamage reports whether the node knows that its files are damaged.
func (m *Monitor) NoteDamage(is bool) { m.isDamaged = is }

// WantsSync reports whether the caller should do an fsync only to measure it. Without that, an idle
// node would be judged by its last write forever, and against old figures of its peers. It is false
// while no node has signs of sickness.
func (m *Monitor) WantsSync(now time.Duration) bool {
	return now-m.synced >= syncPause && (m.disk.score > 0 || m.disk.confirmed ||
		slices.ContainsFunc(m.peers, func(p peer) bool {
			return m.hears(&p) && p.State&Doubtful != 0 && p.Sync >= slowSync
		}))
}

// IsSick reports whether a node should own no shard. A peer already counts while it is doubtful: a
// shard that went there would probably have to come back.
func (m *Monitor) IsSick(id ring.NodeID) bool {
	if id == m.own.Node {
		return m.own.State.IsSick()
	}
	p := m.findPeer(id)
	return p != nil && m.hears(p) && (p.State.IsSick() || p.State&Doubtful != 0)
}

// RankUnfitness returns how wrongly a node would serve a shard, however quick it is: see
// group.Group.SetUnfitness.
func (m *Monitor) RankUnfitness(id ring.NodeID) int {
	state := m.own.State
	if p := m.findPeer(id); p != nil {
		state = p.State
	} else if id != m.own.Node {
		return 0
	}
	return state.rankUnfitness()
}

func (s State) rankUnfitness() int {
	switch {
	case s&WrongClock != 0:
		return 3
	case s&CutOff != 0:
		return 2
	case s&(LacksEngine|Damaged) != 0:
		return 1
	}
	return 0
}

// AppendVitals appends the vitals of this node, and then those of the peers that answer and are in
// trouble. If its own links are slow, it appends all that answer: they may seem dead otherwise.
func (m *Monitor) AppendVitals(all []Vitals) []Vitals {
	all = append(all, m.own)
	for i := range m.peers {
		if p := &m.peers[i]; m.hears(p) && (p.State != 0 || m.own.State&(SlowLinks|Far) != 0) {
			all = append(all, p.Vitals)
		}
	}
	return all
}

// hears reports whether a peer has answered lately. That time is shorter than any patience, so one
// late answer, as after a pause or a partition, makes nobody sick.
func (m *Monitor) hears(p *peer) bool { return m.isRecent(p.heard) }

func (m *Monitor) isRecent(at time.Duration) bool {
	return at != 0 && m.now-at < linkElections*m.timing.Election()/2
}
