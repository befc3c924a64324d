package sim

import (
	"slices"
	"time"

	"github.com/ringfence/ringfence/node/internal/heal/verdict"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica"
)

// Damage strikes any node at any time, also while others are damaged or have lost their data.
// Checksums keep a damaged node from using a wrong byte, so it goes on. It asks the others, and
// gives all its replicas up if verdict.Decide says so.

// lastingAfter is the age at which damage counts as lasting. It is shorter than in production.
const lastingAfter = time.Second

// damage is what a node has found on its disk.
type damage struct {
	since     time.Duration
	isPassing bool // reads succeed again within lastingAfter
}

func (n *node) knownDamage() verdict.Damage {
	switch d := n.disk.damage; {
	case d == nil:
		return verdict.Intact
	case n.w.now-d.since < lastingAfter && !mutant.has(rebuildsAtOnce):
		return verdict.Recent
	}
	return verdict.Lasting
}

// damage lets a node find damage. A read that finds it ends the process; a scrub does not.
func (w *world) damage(n *node) {
	if !n.up || n.ring == nil || n.disk.damage != nil {
		return
	}

	w.stats.Damaged++
	w.trace("damaged", uint64(n.name), 0, 0)
	d := n.disk
	d.damage = &damage{since: w.now, isPassing: w.chance(0.3)}
	if d.damage.isPassing {
		w.after(w.between(0, lastingAfter-time.Millisecond), func() { d.damage = nil })
	}
	if w.chance(0.5) {
		n.crash()
	}
}

// heal does what package heal does. The answers are some moments old when the node acts on them.
func (n *node) heal() {
	w, inc := n.w, n.inc
	f := verdict.Facts{Damage: n.knownDamage()}
	if f.Damage == verdict.Intact {
		return
	}
	// A whole scrub may find nothing, so two damaged nodes do not stay so.
	if f.Damage == verdict.Lasting && w.chance(0.1) {
		n.disk.damage = nil
		return
	}

	newest, sound := n.pollReplicas()
	find := func(r ring.Replica) *verdict.Sound {
		if mutant.has(rebuildsAlone) {
			return &verdict.Sound{}
		}
		return sound[r.ID]
	}
	f.Standing = verdict.StandingOf(newest, n.name, nil)
	if verdict.HasSoundMajority(newest, n.name, find) {
		f.Replicas = verdict.Enough
	}
	if verdict.Decide(f).Action == verdict.Rebuild {
		w.after(w.callDelay(), func() { n.do(inc, n.rebuild) })
	}
}

// answers reports whether a poll of another node gets an answer from n.
func (n *node) answers(asker *node) bool {
	return n != asker && n.up && !n.paused && n.ring != nil && n.w.linked(asker.id, n.id)
}

// pollReplicas returns the newest ring and the sound replicas of the nodes that answer.
func (n *node) pollReplicas() (newest *ring.Ring, sound map[ring.ReplicaID]*verdict.Sound) {
	newest, sound = n.ring, map[ring.ReplicaID]*verdict.Sound{}
	for _, o := range n.w.nodes {
		if !o.answers(n) {
			continue
		}
		if o.ring.Epoch() > newest.Epoch() {
			newest = o.ring
		}
		for _, r := range o.reps {
			if r == nil || r.gone || o.disk.damage != nil {
				continue
			}
			conf := r.image().conf
			if c := replica.NewConfiguration(replicaID(r.rid), conf); len(c.Voters) > 0 {
				sound[c.Replica] = &verdict.Sound{Voters: c.Voters,
					IsJoint: len(conf.GetVotersOutgoing()) > 0}
			}
		}
	}
	return newest, sound
}

// rebuild replaces the database with one that has lost all its replicas.
func (n *node) rebuild() {
	w, d := n.w, n.disk
	if d.damage == nil {
		return
	}
	if d.damage.isPassing {
		w.fail("I32 a rebuild needs lasting damage", "node %s gives a sound database up", n.name)
	}

	w.trace("rebuild", uint64(n.name), 0, 0)
	n.quick = true
	n.crash()
	d.damage, d.before = nil, nil
	for g, old := range d.cur {
		if old == nil {
			continue
		}
		blank := emptyImage(old.rid)
		blank.regressed = true
		d.place(g, blank)
		n.seen[g], n.synced[g] = progress{}, progress{}
		w.lose(old.rid)
		w.stats.Regressed++
		w.checkMajority(n, g, old.rid)
	}
}

// checkMajority checks a group after a voter may have given its copy up (I32).
func (w *world) checkMajority(n *node, g int, rid uint64) {
	conf := w.models[g].conf
	for _, voters := range [...][]uint64{conf.voters, conf.outgoing} {
		kept := slices.DeleteFunc(slices.Clone(voters), func(v uint64) bool { return w.lost[v] })
		if slices.Contains(voters, rid) && 2*len(kept) <= len(voters) {
			w.fail("I32 a rebuild keeps a majority", "node %s gives up replica %d of group %d, "+
				"and of the voters %v only %v have their data", n.name, rid, g, voters, kept)
		}
	}
}
