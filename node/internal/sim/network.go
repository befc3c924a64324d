package sim

import (
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/store/replica/group"
)

// network delivers Raft's messages between nodes, and loses, delays, repeats and reorders them.
// Clients always reach every node, even one that is cut off from its peers: that is the worst case
// for a stale owner.
type network struct {
	w       *world
	blocked [machines][machines]bool // from, to
	// messages to it are late, and arrive even if the network is cut meanwhile
	slow [machines]bool
	// the next MsgTimeoutNow comes late, and its sender is then cut off
	call        bool
	heldRequest heldRequest // for the class lateRequest; zero if inactive
	fading      fading
	links       [machines][machines]link  // from, to
	died        [machines]time.Duration   // when a machine died together with its unsent messages
	lanes       [machines][machines]lanes // from, to
	far         [machines]time.Duration   // delay of all links of a machine
	bulky       int                       // the group with large entries; 0: none
	loss        float64
	repeat      float64
	late        float64 // share of messages that are delayed by up to four election timeouts
}

// packet is a message between two replicas: a Raft message, or a ping if that is nil.
type packet struct {
	*raftpb.Message
	ping  group.Ping
	pulse *sentPulse // in place of both, between two nodes
}

// heldRequest is a request for a promise that is delivered late, between two replicas.
type heldRequest struct {
	from, to uint64
	held     *group.Ping
	given    bool
}

// hold handles the packets of a late request. It holds the request back, delivers it when its
// receiver has just voted for another leader, and speeds up the answer.
func (n *network) hold(from *node, to int, m packet) bool {
	w, q := n.w, &n.heldRequest
	switch {
	case q.from == 0:
	case m.Message == nil && m.ping.Kind == group.PingRequest && uint64(m.ping.From) == q.from &&
		uint64(m.ping.To) == q.to && !q.given:
		q.held = &m.ping
		return true
	case m.Message == nil && q.given && m.ping.Kind == group.PingPromise &&
		uint64(m.ping.From) == q.to && uint64(m.ping.To) == q.from:
		w.after(w.between(100*time.Microsecond, time.Millisecond), func() {
			n.arrive(from.id, to, m, true)
		})
		return true
	case m.Message != nil && q.held != nil && !q.given && m.GetFrom() == q.to &&
		m.GetTo() != q.from &&
		(m.GetType() == raftpb.MsgVote || m.GetType() == raftpb.MsgVoteResp && !m.GetReject()):
		q.given = true
		w.count(lateRequest)
		w.trace("late request", q.from, q.to, q.held.Number)
		late := packet{ping: *q.held}
		sender := w.nodeOf(q.from)
		w.after(0, func() { n.arrive(sender, from.id, late, true) })
	}
	return false
}

func (p packet) to() uint64 {
	if p.Message == nil {
		return uint64(p.ping.To)
	}
	return p.GetTo()
}

func (n *network) send(from *node, m packet) {
	w := n.w
	to := w.nodeOf(m.to())
	wrong := w.sendsWrong(from)
	if m.Message != nil && m.GetType() == raftpb.MsgSnap {
		if wrong {
			m = w.spoilSnapshot(m)
		}
		n.stream(from, m)
		return
	}
	w.checkEncodes(m.Message)
	if wrong {
		m = w.spoil(m)
	}
	if n.hold(from, to, m) ||
		w.cfg.Profile.Fading && m.Message != nil && n.fades(from, to, m.Message) {
		return
	}
	n.transmit(from, to, m)
}

// transmit loses a message, or sends it once or twice.
func (n *network) transmit(from *node, to int, m packet) {
	w := n.w
	if n.blocked[from.id][to] || w.faulty(drop) && w.chance(n.loss) {
		if !n.blocked[from.id][to] {
			w.count(drop)
		}
		n.undelivered(from, m)
		return
	}
	n.route(from, to, m)
	if w.faulty(duplicate) && w.chance(n.repeat) {
		w.count(duplicate)
		n.route(from, to, m)
	}
}

// checkEncodes checks that the real driver could send a message, if there is one.
func (w *world) checkEncodes(m *raftpb.Message) {
	if m == nil || m.GetType() == raftpb.MsgProp && mutant.has(sendsProposals) {
		return
	}
	if err := replica.CheckMessage(m); err != nil {
		w.fail("replica works", "replica %d cannot encode a message: %v", m.GetFrom(), err)
	}
}

// undelivered reports a lost message to its sender, as a real connection often, but not always,
// does.
func (n *network) undelivered(from *node, m packet) {
	if m.Message == nil {
		return
	}
	if !n.w.chance(0.3) {
		return
	}
	inc := from.inc
	n.w.after(n.w.between(time.Millisecond, 200*time.Millisecond), func() {
		from.do(inc, func() {
			r := from.byReplica(m.GetFrom())
			if r == nil {
				return
			}
			r.g.ReportUnreachable(replicaID(m.GetTo()))
			from.drain(r)
		})
	})
}

func (n *network) carry(from, to int, m packet) {
	w := n.w
	if ghost, ok := w.ghosts[to]; ok && w.chance(0.5) {
		to = ghost
	}
	n.carryOver(n.connection(from, to), from, to, m)
}

func (n *network) distance(a, b int) time.Duration { return max(n.far[a], n.far[b]) }

func (n *network) carryOver(c *connection, from, to int, m packet) {
	w := n.w
	d := c.lag + n.distance(from, to) + w.between(100*time.Microsecond, 1500*time.Microsecond)
	if w.faulty(delay) && w.chance(n.late) {
		w.count(delay)
		d = w.between(0, 4*timing.Election())
	}
	// the message survives a cut: it was already in the receiver's buffers
	survives := w.chance(0.5)
	if n.slow[to] {
		d, survives = w.between(0, 4*timing.Election()), true
	}
	call := n.call && m.Message != nil && m.GetType() == raftpb.MsgTimeoutNow
	if call {
		d, survives = w.between(0, 3*timing.Election()), true
		w.after(d, func() { w.called(from) })
	}
	at := w.now + d
	if call {
		// it does not delay other messages
	} else if !w.faulty(reorder) && !n.slow[to] {
		at = max(at, c.last)
		c.last = at
	} else if at < c.last {
		w.count(reorder)
	} else {
		c.last = at
	}
	sent := w.now
	w.after(at-w.now, func() {
		if survives || sent > n.died[from] {
			n.arrive(from, to, m, survives)
		}
	})
}

func (n *network) arrive(from, to int, m packet, survives bool) {
	w := n.w
	dst := w.nodes[to]
	if n.blocked[from][to] && !survives || !dst.up {
		n.undelivered(w.nodes[from], m)
		return
	}
	dst.do(dst.inc, func() {
		if m.pulse != nil {
			dst.vitals.receive(m.pulse)
			return
		}
		r := dst.byReplica(m.to())
		if r == nil {
			return // a new node on the same machine: the message was for the old one
		}
		refused, _ := r.g.Refused()
		defer func() {
			if n, why := r.g.Refused(); n > refused {
				w.note("replica %d refuses a message of machine %d: %s", r.rid, from, why)
				w.wrong[from]++
			}
		}()
		if m.Message == nil {
			w.ping(dst, r, m.ping)
			return
		}
		w.trace("step", m.to(), uint64(m.GetType()), m.GetIndex())
		r.step(m.Message)
		w.checkChangeKnown(r)
		dst.drain(r)
	})
}

// ping delivers a request for a promise, or a promise.
func (w *world) ping(n *node, r *rep, p group.Ping) {
	w.stats.Asked++
	if p.Kind == group.PingPromise {
		w.stats.Promised++
	}
	w.trace("ping", uint64(p.From), uint64(p.To), p.Number)
	r.g.Ping(n.clock(), p)
	w.checkChangeKnown(r)
	n.drain(r)
}

// heal ends all cuts and delays.
func (n *network) heal() {
	n.blocked = [machines][machines]bool{}
	n.slow = [machines]bool{}
	n.call, n.heldRequest = false, heldRequest{}
	n.w.cutAbsent()
}

// slowTo delays all messages to a node for a while and then cuts it off. It still receives what the
// others sent before, but they receive nothing from it.
func (n *network) slowTo(to int, d, cut time.Duration) {
	w := n.w
	n.heal()
	n.slow[to] = true
	w.cuts++
	mine := w.cuts
	w.trace("slow", uint64(to), uint64(d), 0)
	w.after(d, func() {
		if w.cuts != mine {
			return
		}
		n.slow[to] = false
		for i := range w.nodes {
			if i != to {
				n.block(to, i)
			}
		}
		w.after(cut, func() {
			if w.cuts == mine {
				n.heal()
			}
		})
	})
}

// shuffled puts machines into a random order.
func (w *world) shuffled(at []int) []int {
	w.rng.Shuffle(len(at), func(i, j int) { at[i], at[j] = at[j], at[i] })
	return at
}

func (n *network) block(a, b int) { n.blocked[a][b], n.blocked[b][a] = true, true }

// cut breaks the network in the way of a class.
func (n *network) cut(class Class) {
	w := n.w
	at := w.living()
	k := len(at)
	one := at[w.pick(k)]
	switch class {
	case cutOne:
		one = w.aLeader(one)
		for i := range w.nodes {
			n.block(one, i)
		}
	case cutHalves:
		half := w.shuffled(at)
		for _, a := range half[:k/2] {
			for _, b := range half[k/2:] {
				n.block(a, b)
			}
		}
	case cutOneWay:
		one = w.aLeader(one)
		in := w.chance(0.5)
		for i := range w.nodes {
			if in {
				n.blocked[i][one] = true
			} else {
				n.blocked[one][i] = true
			}
		}
	case cutBridge:
		p := w.shuffled(at) // p[0] reaches all others; they reach half of each other
		for _, a := range p[1 : 1+(k-1)/2] {
			for _, b := range p[1+(k-1)/2:] {
				n.block(a, b)
			}
		}
	case cutRing:
		p := w.shuffled(at)
		for i := range k {
			for j := range i {
				if d := i - j; d != 1 && d != k-1 {
					n.block(p[i], p[j])
				}
			}
		}
		if k == 3 { // three nodes in a ring all reach each other, so make it a chain
			n.block(p[0], p[2])
		}
	case cutLink:
		p := w.shuffled(at)
		n.block(p[0], p[1])
	}
	for i := range w.nodes {
		n.blocked[i][i] = false
	}
}

var _ raft.Storage = (*image)(nil)
