package sim

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/ringfence/ringfence/store/replica/group"
)

// With Profile.Lanes, links have a bandwidth, and messages overtake each other as group.Lane
// allows. That must break no rule of the lease (I9), and none of changes (I30).

const (
	// bulkBytes is what an entry of the bulky group counts for. Real bytes would only cost time.
	bulkBytes = 1 << 20
	// turnTime is how long a group may send before the next one has its turn.
	turnTime = 5 * time.Millisecond
	// maxLine is how many messages may wait in a line. Later ones are dropped.
	maxLine = 64
)

// lanes is the sender's side of a link.
type lanes struct {
	rate  int           // bytes per second; 0: no limit
	dead  [2]bool       // by connection: it loses everything
	lines []*appendLine // in the order of their turns
}

// appendLine has the appends of one group that wait for a link.
type appendLine struct {
	group   int
	waiting []unsent
}

type unsent struct {
	packet
	inc   int // the sender's process
	bytes int // still to send
}

// route sends a message in its lane.
func (n *network) route(from *node, to int, m packet) {
	l, lane := &n.lanes[from.id][to], group.LaneOf(m.Message)
	if l.rate == 0 && len(l.lines) == 0 {
		n.carry(from.id, to, m)
		return
	}
	if lane == group.LaneBulk || mutant.has(oneLane) {
		n.enqueue(from, to, m)
		return
	}
	if len(l.lines) > 0 {
		n.w.stats.Overtook++
	}
	n.carryIfAlive(0, from, to, m)
	if lane == group.LaneUrgent {
		m.Message = proto.CloneOf(m.Message) // the receiver removes waivers
		n.carryIfAlive(1, from, to, m)
	}
}

func (n *network) carryIfAlive(connection int, from *node, to int, m packet) {
	if n.lanes[from.id][to].dead[connection] || n.blocked[from.id][to] {
		n.undelivered(from, m)
		return
	}
	n.carryOver(&n.links[from.id][to][connection], from.id, to, m)
}

// enqueue lets an append wait for its group's turn.
func (n *network) enqueue(from *node, to int, m packet) {
	l, g := &n.lanes[from.id][to], 0
	if !mutant.has(oneLane) {
		g = n.w.groupOf(m.to())
	}
	idle := len(l.lines) == 0
	i := slices.IndexFunc(l.lines, func(q *appendLine) bool { return q.group == g })
	if i < 0 {
		i, l.lines = len(l.lines), append(l.lines, &appendLine{group: g})
	}
	q := l.lines[i]
	if len(q.waiting) == maxLine {
		return
	}
	m.Message = q.trimRepeats(m.Message)
	q.waiting = append(q.waiting, unsent{m, from.inc, n.weighMessage(m.Message)})
	if idle {
		n.runTurn(from, to)
	}
}

// trimRepeats returns an append without the first entries, if they wait already.
func (q *appendLine) trimRepeats(m *raftpb.Message) *raftpb.Message {
	if len(q.waiting) == 0 {
		return m
	}
	last := q.waiting[len(q.waiting)-1]
	k := min(int(last.GetIndex())+len(last.GetEntries())-int(m.GetIndex()), len(m.GetEntries()))
	if k <= 0 || last.GetTo() != m.GetTo() || last.GetTerm() != m.GetTerm() ||
		m.GetIndex() < q.waiting[0].GetIndex() {
		return m
	}
	m = proto.CloneOf(m)
	m.Index, m.LogTerm, m.Entries = m.Entries[k-1].Index, m.Entries[k-1].Term, m.Entries[k:]
	return m
}

func (n *network) weighMessage(m *raftpb.Message) int {
	bytes := 32
	for _, e := range m.GetEntries() {
		bytes += len(e.GetData())
		if n.bulky != 0 && n.w.groupOf(m.GetTo()) == n.bulky {
			bytes += bulkBytes
		}
	}
	return bytes
}

// runTurn sends a piece of the first line. An append leaves with its last piece.
func (n *network) runTurn(from *node, to int) {
	l := &n.lanes[from.id][to]
	q := l.lines[0]
	piece, takes := q.waiting[0].bytes, time.Duration(0)
	if l.rate > 0 && q.waiting[0].inc == from.inc {
		piece = min(piece, l.rate/int(time.Second/turnTime))
		takes = time.Duration(piece) * time.Second / time.Duration(l.rate)
	}
	n.w.after(takes, func() {
		u := &q.waiting[0]
		if u.bytes -= piece; u.bytes == 0 {
			q.waiting = q.waiting[1:]
			if u.inc == from.inc {
				n.carryIfAlive(0, from, to, u.packet)
			}
		}
		l.lines = l.lines[1:]
		if len(q.waiting) > 0 {
			l.lines = append(l.lines, q)
		}
		if len(l.lines) > 0 {
			n.runTurn(from, to)
		}
	})
}

// narrowLinks draws new bandwidths again and again. On the narrowest links, even small appends
// wait for seconds.
func (n *network) narrowLinks() {
	w := n.w
	w.after(w.between(formationTime, 10*timing.Election()), func() {
		n.narrowLinks()
		if w.quiet() {
			return
		}
		n.bulky = w.pick(w.groups)
		share := w.rng.Float64()
		w.trace("narrow links", uint64(n.bulky), uint64(100*share), 0)
		n.setLanes(func(l *lanes) {
			if w.chance(share) {
				l.rate, l.dead = 1000<<w.pick(15), [2]bool{w.chance(0.05), w.chance(0.1)}
			}
		})
	})
}

// setLanes ends the limits of each link, and lets set give it new ones.
func (n *network) setLanes(set func(*lanes)) {
	for from := range n.w.nodes {
		for to := range n.w.nodes {
			l := &n.lanes[from][to]
			l.rate, l.dead = 0, [2]bool{}
			set(l)
		}
	}
}

// checkChangeKnown checks an owner that calls a change of its term finished: a majority of the
// voters must have applied it (I30). The removed replicas go next, and voters that still counted on
// them could elect no leader.
func (w *world) checkChangeKnown(r *rep) {
	m, index := w.models[r.group], r.image().applied
	if w.cfg.HistoryOnly || !r.owns() || index < 2 || m.at(index).conf == 0 {
		return
	}
	number := m.at(index).conf
	first, _ := slices.BinarySearchFunc(m.log, number, func(a agreed, n int) int {
		return a.conf - n
	})
	change, voters, known := m.log[first].entry, m.confs[number].voters, 0
	for _, v := range voters {
		img := w.nodes[w.nodeOf(v)].disk.base[r.group]
		if w.lost[v] || img == nil || img.rid != v || img.applied >= change.GetIndex() {
			known++
		}
	}
	if known > len(voters)/2 {
		return
	}
	if f, ok := r.g.Facts(); ok && !f.Joint && f.Term == change.GetTerm() {
		w.fail("I30 a finished change is known", "%d of the voters %v have applied entry %d; %s",
			known, voters, change.GetIndex(), w.describe(r.group))
	}
}
