package sim

import (
	"time"

	"github.com/ringfence/ringfence/node/internal/backup/moment"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica/group"
)

// With Profile.Moments, a backup's writer runs beside each sequencer, and takes one moment after
// another. Its requests and their answers are lost, late and doubled. Like clients' calls they
// reach a node that is cut off: the worst case for a stale owner. moments_check.go has the checks.

// writer is the loop around moment.Try, under one token of the system shard.
type writer struct {
	s      *sequencing
	w      *world
	inc    int
	number uint64
}

// later runs fn after d, unless the writer has ended.
func (b *writer) later(d time.Duration, fn func()) {
	n := b.s.r.n
	b.w.after(d, func() {
		n.do(b.inc, func() {
			if n.seq == b.s {
				fn()
			}
		})
	})
}

// carry carries a request or an answer of the writer.
func (w *world) carry(arrive func()) {
	copies := 1
	switch {
	case w.quiet():
	case w.chance(0.01):
		copies = 0
	case w.chance(0.1):
		copies = 2
	}
	for i := range copies {
		d := w.callDelay()
		if i > 0 || !w.quiet() && w.chance(0.15) {
			d = w.mostlyShort(timing.Hold()/10, 3*timing.Hold()/2)
		}
		w.after(d, arrive)
	}
}

// send sends a request to the process that runs on a node now. As on a connection, no later process
// gets it. serve calls answer with what the writer does on the answer's arrival.
func (b *writer) send(to ring.NodeID, serve func(n *node, answer func(func()))) {
	n := b.w.nodes[b.w.slots[to]]
	inc := n.inc
	b.w.carry(func() {
		n.do(inc, func() {
			if n.name == to {
				serve(n, func(take func()) { b.w.carry(func() { b.later(0, take) }) })
			}
		})
	})
}

// shards yields the replicas of shards that run on a node.
func (n *node) shards(yield func(ring.ShardID, *rep) bool) {
	for s := range n.w.groups - 1 {
		if r := n.reps[s+1]; n.up && r != nil && !r.gone && !yield(ring.ShardID(s), r) {
			return
		}
	}
}

// rest begins the next round after a while. It keeps only a part of the pause after a void try, or
// a run would have few moments.
func (b *writer) rest(pause time.Duration) {
	b.later(b.w.between(0, timing.Hold()/2)+pause/50, b.look)
}

func (b *writer) look() {
	w, members := b.w, b.s.q.Current()
	if members == nil || w.now < w.backup.hangsUntil {
		b.rest(0)
		return
	}
	looks := map[ring.NodeID]moment.Answer{}
	for _, m := range members.Members() {
		b.send(m.ID, func(n *node, answer func(func())) {
			owned := moment.Answer{}
			for s, r := range n.shards {
				if r.owns() {
					owned[s] = r.g.Position()
				}
			}
			answer(func() { looks[m.ID] = owned })
		})
	}
	b.later(timing.Hold()/5, func() {
		if nodes, _, ok := moment.Owners(w.groups-1, looks); ok {
			b.mark(nodes)
		} else {
			b.rest(0)
		}
	})
}

func (b *writer) mark(nodes []ring.NodeID) {
	w := b.w
	b.number++
	round := group.Round{Token: b.s.token, Number: b.number}
	try := moment.New(w.groups-1, nodes, timing.Hold())
	for _, to := range nodes {
		b.send(to, func(n *node, answer func(func())) {
			marks := n.mark(round)
			answer(func() {
				if try.Marked(to, marks) {
					b.lift(try, round, nodes)
				}
			})
		})
	}
	// A moment must be right however long the writer waits.
	b.later(w.between(timing.Hold()/10, 2*timing.Hold()), func() {
		if try.GiveUp() {
			b.lift(try, round, nodes)
		}
	})
}

// mark does what Driver.Mark does.
func (n *node) mark(round group.Round) moment.Answer {
	marks, inc := moment.Answer{}, n.inc
	for s, r := range n.shards {
		if p, ok := r.g.Mark(n.clock(), round); ok {
			n.w.trace("mark", r.rid, round.Number, p.Index)
			marks[s] = p
			n.drain(r)
		}
	}
	n.w.after(time.Duration(float64(timing.Hold())/n.rate)+time.Microsecond, func() {
		n.do(inc, func() {
			for _, r := range n.shards {
				r.g.ExpireHold(n.clock())
				n.drain(r)
			}
		})
	})
	return marks
}

func (b *writer) lift(try *moment.Try, round group.Round, nodes []ring.NodeID) {
	w, ended := b.w, false
	end := func() {
		if ended {
			return
		}
		ended = true
		if at, counts := try.Positions(); counts {
			w.took(round, at)
		} else {
			w.stats.Void++
		}
		b.rest(try.Pause())
	}
	b.later(3*timing.Hold(), end)
	if at, _ := try.Positions(); w.hangsAfter(at) {
		return
	}
	for _, to := range nodes {
		b.send(to, func(n *node, answer func(func())) {
			n.lift(round, func(confirmed []ring.ShardID) {
				answer(func() {
					if try.Lifted(to, confirmed, timing.Hold()) {
						end()
					}
				})
			})
		})
	}
}

// lift does what Driver.Lift does.
func (n *node) lift(round group.Round, done func(confirmed []ring.ShardID)) {
	for _, r := range n.shards {
		n.w.trace("lift", r.rid, round.Number, 0)
		r.g.Lift(n.clock(), round)
		n.drain(r)
	}
	inc := n.inc
	var wait func(time.Duration)
	wait = func(d time.Duration) {
		in := map[group.MarkState][]ring.ShardID{}
		for s, r := range n.shards {
			state := r.g.MarkState(round)
			in[state] = append(in[state], s)
		}
		if len(in[group.MarkLifted]) == 0 || d > timing.Election() {
			done(in[group.MarkConfirmed])
			return
		}
		n.w.after(d, func() { n.do(inc, func() { wait(2 * d) }) })
	}
	if n.up {
		wait(4 * time.Millisecond)
	}
}
