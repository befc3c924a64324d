package sim

import (
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// A trial checks the purpose of several copies. Some nodes are away, fewer than half of a shard's
// copies, and all others are healthy. Every shard that still has a majority must serve soon,
// however long the nodes stay away (I16).
type trial struct {
	began time.Duration
	away  []absent
	moves time.Duration // start of the planned moves, see moveAlone; 0: there are none
}

// absent is a node that is away: its process is down or paused, it is cut off, or its disk hangs.
type absent struct {
	n   *node
	how absenceKind
}

func (a absent) String() string { return fmt.Sprintf("%s (%s)", a.n.name, a.how) }

type absenceKind uint8

const (
	isDown absenceKind = iota
	isPaused
	isCutOff
	diskHangs
	absenceKinds
)

func (m absenceKind) String() string {
	return [...]string{"down", "paused", "cut off", "with a disk that hangs"}[m]
}

const (
	// trialLeast is the minimum length of a trial. By then the others must have noticed which nodes
	// are away.
	trialLeast = 2 * time.Second
	// trialMost is the time by which every shard with a majority must serve.
	trialMost = 10 * time.Second
)

// quiet reports whether there are no faults except those of a trial.
func (w *world) quiet() bool { return w.trial != nil || w.now >= w.calm }

// sendAway begins a trial: now, or when a leader has proposed a change of its group, or when the
// other replicas need each other's votes to elect a leader. The leader is among the nodes that go
// away. Elections are hardest while replicas know different things.
func (w *world) sendAway() {
	if w.changeAt = changeMoment(w.pick(3)); w.changeAt == 0 {
		w.beginTrial(w.nodes[w.aLeader(w.aNode())])
	}
}

// changeMoment is the moment in a change of a group when a trial begins.
type changeMoment uint8

const (
	changeProposed changeMoment = iota + 1
	needsVote
)

// appends is called when a replica has added something to its log.
func (w *world) appends(r *rep, m *raftpb.Message) {
	if w.changeAt == changeProposed && r.leads() && changes(m) {
		w.changeAt = 0
		w.after(w.mostlyShort(10*time.Microsecond, 10*time.Millisecond), func() {
			w.beginTrial(r.n)
		})
	}
	w.checkNeedsVote(r)
}

// checkNeedsVote is called when a replica's log or configuration has changed.
func (w *world) checkNeedsVote(r *rep) {
	if w.changeAt == needsVote && r.g.Leader() != 0 && w.needOneAnother(r.group) {
		w.changeAt = 0
		w.after(0, func() { w.beginTrial(w.nodes[w.nodeOf(uint64(r.g.Leader()))]) })
	}
}

// needOneAnother reports whether the replicas of a group could elect no leader by Raft's rules
// alone if their leader went away now. One replica has applied a change and needs the vote of a
// replica that the change adds. That one has a longer log, so it refuses, and has not applied the
// change, so it does not campaign. All others have shorter logs.
func (w *world) needOneAnother(group int) bool {
	var left []*image
	for _, n := range w.nodes {
		if r := n.reps[group]; n.up && r != nil && !r.leads() {
			left = append(left, n.disk.cur[group])
		}
	}
	for _, knows := range left {
		if !knows.votes(knows.rid) {
			continue
		}
		for _, joins := range left {
			if knows.votes(joins.rid) && !joins.votes(joins.rid) && joins.last() > knows.last() &&
				!slices.ContainsFunc(
					left,
					func(o *image) bool {
						return o != knows && o != joins && o.last() >= knows.last()
					},
				) {
				return true
			}
		}
	}
	return false
}

// votes reports whether a replica is a voter by the configuration that this one has applied.
func (img *image) votes(rid uint64) bool { return slices.Contains(img.conf.GetVoters(), rid) }

func (w *world) beginTrial(first *node) {
	if w.quiet() || w.now+trialMost > w.calm || !first.up {
		return
	}
	w.count(absence)
	w.trial = &trial{began: w.now}
	w.endFaults()
	gone := []*node{first}
	for _, i := range w.shuffled(w.living()) {
		if n := w.nodes[i]; len(gone) < 1+w.pick(w.copies/2) && n != first && n.up {
			gone = append(gone, n)
		}
	}
	for _, n := range w.nodes {
		if !slices.Contains(gone, n) {
			n.recover()
		}
	}
	for _, n := range gone {
		w.sendNodeAway(n)
	}
	w.callAllShards()
	w.watchTrial(w.trial)
}

// sendNodeAway takes a node away until the trial ends.
func (w *world) sendNodeAway(n *node) {
	n.crashIn, n.failSync = 0, false
	how := absenceKind(w.pick(int(absenceKinds)))
	if n.paused {
		how = isDown
	}
	w.trial.away = append(w.trial.away, absent{n, how})
	w.trace("away", uint64(n.id), uint64(how), 0)
	switch how {
	case isDown:
		n.crash()
		if w.chance(0.5) { // with its machine and all unsent messages
			w.net.died[n.id] = w.now
		}
		n.inc++ // it does not come back by itself
	case isPaused:
		n.freeze()
	case isCutOff:
		for i := range w.nodes {
			if i != n.id {
				w.net.block(i, n.id)
			}
		}
	case diskHangs:
		n.endHang()
		n.beginHang()
	}
}

// callAllShards starts one client for each shard, which calls it as long as there are no faults.
func (w *world) callAllShards() {
	w.asked = w.now
	clear(w.served)
	for g := 1; g < w.groups; g++ {
		w.clients = append(w.clients, newClient(w, len(w.clients), g))
	}
}

// watchTrial ends a trial when all shards with a majority have served. The run fails if they take
// too long.
func (w *world) watchTrial(t *trial) {
	w.after(timing.Election()/2, func() {
		if w.trial != t {
			return
		}
		missing := 0
		for g := 1; g < w.groups; g++ {
			if w.served[g] == 0 && w.hasMajority(g) {
				missing = g
			}
		}
		switch over := w.now - t.began; {
		case missing != 0 && over >= trialMost:
			w.fail(
				"I16 liveness",
				"group %d has answered nothing for %v, though it has a majority without nodes %v; %s",
				missing, over, t.away, w.describe(missing),
			)
		case missing == 0 && over >= trialLeast:
			w.checkFollowed(t)
			w.endTrial()
		default:
			w.watchTrial(t)
		}
	})
}

// checkFollowed checks that no replica still names a silent leader: callers would be sent there.
func (w *world) checkFollowed(t *trial) {
	for _, a := range t.away {
		for g, gone := range a.n.disk.cur {
			if gone == nil || a.how == diskHangs {
				continue
			}
			for _, n := range w.nodes {
				if r := n.reps[g]; n.up && r != nil && !r.gone && !w.isAway(n) &&
					uint64(r.g.Leader()) == gone.rid {
					w.fail(
						"I16 liveness",
						"replica %d of group %d on node %s still follows %d on node %s, which has been silent for %v",
						r.rid, g, n.name, gone.rid, a, w.now-t.began,
					)
				}
			}
		}
	}
}

// endTrial brings all nodes back.
func (w *world) endTrial() {
	t := w.trial
	if t == nil {
		return
	}
	w.trial = nil
	w.trace("all back", uint64(len(t.away)), 0, 0)
	w.net.heal()
	for _, a := range t.away {
		a.n.recover()
	}
}

func (w *world) isAway(n *node) bool {
	return w.trial != nil && slices.ContainsFunc(w.trial.away, func(a absent) bool {
		return a.n == n
	})
}

// hasMajority reports whether the healthy nodes can elect a leader of a group, by the newest
// configuration that one of them has applied and by all changes in the logs. It ignores a change
// that only absent nodes know to be committed, because no other node can act on it.
func (w *world) hasMajority(group int) bool {
	m, known := w.models[group], uint64(0)
	for _, n := range w.nodes {
		if n.up && n.reps[group] != nil && !w.isAway(n) {
			known = max(known, n.disk.cur[group].applied)
		}
	}
	if known < 2 {
		return false
	}
	now := m.confs[m.at(known).conf]
	if !w.elects(now) {
		return false
	}
	for _, n := range w.nodes {
		img := n.disk.cur[group]
		if img == nil {
			continue
		}
		next := now
		for i := max(known, img.trunc) + 1; i <= img.last(); i++ {
			var cc raftpb.ConfChangeV2
			if e := img.ents[i-img.trunc-1]; e.GetType() == raftpb.EntryNormal ||
				proto.Unmarshal(e.GetData(), &cc) != nil {
				continue
			}
			if next = next.after(&cc); !w.elects(next) {
				return false
			}
		}
	}
	return true
}

// elects reports whether the healthy nodes have majorities of both halves of a configuration.
func (w *world) elects(c conf) bool {
	most := func(voters []uint64) bool {
		well := 0
		for _, v := range voters {
			n := w.nodes[w.nodeOf(v)]
			if r := n.byReplica(v); r != nil && !w.isAway(n) && !w.lost[v] && !r.image().regressed {
				well++
			}
		}
		return well > len(voters)/2
	}
	return most(c.voters) && (len(c.outgoing) == 0 || most(c.outgoing))
}
