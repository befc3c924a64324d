package sim

import (
	"fmt"
	"strings"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/store/shard"
)

// Violation is the first error of a run.
type Violation struct {
	Invariant string // its name in the package comment
	At        time.Duration
	Detail    string
}

func (v *Violation) Error() string {
	return fmt.Sprintf("%s at %v: %s", v.Invariant, v.At, v.Detail)
}

// fail records a violation. The run stops after the current event.
func (w *world) fail(invariant, format string, args ...any) {
	if w.broken == nil {
		w.broken = &Violation{invariant, w.now, fmt.Sprintf(format, args...)}
		w.note("VIOLATION: %v", w.broken)
	}
}

// progress is how far a replica's store has come. It never goes back.
type progress struct {
	token   shard.Token
	epoch   uint64
	term    uint64
	applied uint64
}

func progressOf(m *image) progress {
	return progress{m.fence.Token, uint64(m.fence.Epoch), m.term, m.applied}
}

func (v progress) behind(o progress) bool {
	return v.token < o.token || v.epoch < o.epoch || v.term < o.term || v.applied < o.applied
}

// checkImage checks a replica after it stored something. Its entries must agree with those of all
// others (I2, I20), its state and fence must follow from the entries (I2, I20), and nothing may go
// back (I7).
func (w *world) checkImage(n *node, group int) {
	img, m := n.disk.cur[group], w.models[group]
	seen := &n.seen[group]
	for i := max(seen.applied, img.trunc) + 1; i <= img.applied; i++ {
		e := img.ents[i-img.trunc-1]
		if !w.observe(n, group, e) {
			return
		}
	}
	if img.applied > m.last() {
		w.fail(
			"I20 replicas agree",
			"group %d: node %d holds the state at %d, nobody applied beyond %d", group, n.id,
			img.applied, m.last(),
		)
		return
	}
	if now := progressOf(img); now.behind(*seen) && !w.cfg.HistoryOnly {
		w.fail("I7 never back", "group %d on node %d: %+v after %+v", group, n.id, now, *seen)
	} else {
		*seen = now
	}
	w.checkState(n, group)
}

// observe passes an entry that takes effect on a node to the model. It returns false if the entry
// is wrong.
func (w *world) observe(n *node, group int, e *raftpb.Entry) bool {
	wrong := w.models[group].observe(e)
	if wrong == "" || w.cfg.HistoryOnly {
		return true
	}
	what := "I20 replicas agree"
	if name, rest, ok := strings.Cut(wrong, ": "); ok && strings.HasPrefix(name, "I") {
		what, wrong = name, rest
	}
	w.fail(what, "group %d entry %d on node %d: %s", group, e.GetIndex(), n.id, wrong)
	return false
}

func (w *world) checkState(n *node, group int) {
	img, m := n.disk.cur[group], w.models[group]
	if img.applied < 2 || img.applied > m.last() || w.cfg.HistoryOnly {
		return
	}
	want := m.at(img.applied)
	if img.fence != want.fence {
		w.fail(
			"I2 one committing instance", "group %d at %d on node %d: fence %+v, by the rules %+v",
			group, img.applied, n.id, img.fence, want.fence,
		)
	}
	if c := m.confs[want.conf]; !c.same(img.conf) {
		w.fail(
			"I20 replicas agree", "group %d at %d on node %d: configuration %v, by the rules %+v",
			group, img.applied, n.id, img.conf, c,
		)
	}
	if img.sum != want.sum {
		w.fail(
			"I20 replicas agree", "group %d at %d on node %d: state %x, by the log %x", group,
			img.applied, n.id, img.sum, want.sum,
		)
	}
}

// checkSynced records what an fsync has made durable.
func (w *world) checkSynced(n *node) {
	for group, img := range n.disk.base {
		if img != nil {
			n.synced[group] = progressOf(img)
		}
	}
}

// checkRestart checks what a process finds on its disk: at least what was synced, with a state and
// a fence that belong together.
func (w *world) checkRestart(n *node, group int) {
	now := progressOf(n.disk.cur[group])
	if now.behind(n.synced[group]) && !w.cfg.HistoryOnly {
		w.fail(
			"I7 never back", "group %d on node %d: %+v after a restart; %+v was synced", group,
			n.id, now, n.synced[group],
		)
	}
	n.seen[group] = now
	w.checkState(n, group)
}

// durable reports whether the entry is synced on a majority of the newest configuration, or of the
// one before, whose majority committed the change to the newest. Lost disks may have been part of
// the majority.
func (w *world) durable(group int, index uint64) bool {
	m := w.models[group]
	term := m.at(index).entry.GetTerm()
	held := func(voters []uint64) bool {
		have := 0
		for _, v := range voters {
			if w.lost[v] {
				have++
			} else if img := w.nodes[w.nodeOf(v)].disk.base[group]; img != nil && img.rid == v &&
				(img.applied >= index || img.holds(index, term)) {
				have++
			}
		}
		return have > len(voters)/2
	}
	for _, c := range m.confs[max(0, len(m.confs)-2):] {
		if held(c.voters) || len(c.outgoing) > 0 && held(c.outgoing) {
			return true
		}
	}
	return false
}

// checkGate checks a reply that leaves: everything it depends on must be synced on a majority (I4).
func (w *world) checkGate(r *rep, token shard.Token, pos uint64, op uint64) {
	if pos == 0 || w.cfg.HistoryOnly {
		return
	}
	index, ok := w.models[r.group].where[batchID{token, pos}]
	if !ok {
		w.fail(
			"I4 output gate",
			"op %d: a reply leaves node %d; batch %d of token %d of group %d has not taken effect",
			op, r.n.id, pos, token, r.group,
		)
		return
	}
	if !w.durable(r.group, index) {
		w.fail(
			"I4 output gate",
			"op %d: a reply leaves node %d; entry %d of group %d is not synced on a majority", op,
			r.n.id, index, r.group,
		)
	}
	if b := w.backup; b != nil && index > w.gates[r.group] {
		b.told[r.group] = append(b.told[r.group], telling{index, w.now})
	}
	w.gates[r.group] = max(w.gates[r.group], index)
}

// checkDurable checks all disks after a power loss of all nodes: every write that a reply depended
// on must still be there (I4, I18).
func (w *world) checkDurable() {
	if w.cfg.HistoryOnly {
		return
	}
	for group, index := range w.gates {
		if index > 0 && !w.durable(group, index) {
			w.fail(
				"I18 power loss",
				"entry %d of group %d, on which a reply depended, is not left on a majority", index,
				group,
			)
		}
	}
}

// checkOpened checks a token under which a node starts to serve: it was granted to this process,
// its acquire entry is stored here (I5), and no other node serves under it (I2).
func (w *world) checkOpened(r *rep, token shard.Token) {
	m := w.models[r.group]
	w.stats.Acquires++
	if w.cfg.HistoryOnly {
		return
	}
	if r.image().applied < uint64(token) || uint64(token) > m.last() || token < 2 {
		w.fail(
			"I5 fresh start", "node %d opens token %d of group %d at applied index %d", r.n.id,
			token, r.group, r.image().applied,
		)
		return
	}
	if f := m.at(uint64(token)).fence; f.Token != token || f.Holder.Node != r.n.name ||
		f.Holder.Boot != r.n.boot {
		w.fail(
			"I5 fresh start", "node %d opens token %d of group %d, which is not its own: %+v",
			r.n.id, token, r.group, f,
		)
		return
	}
	me := ownerID{r.n.id, uint64(r.n.boot)}
	if other, taken := m.opened[token]; taken {
		w.fail(
			"I2 one committing instance", "token %d of group %d opened by %+v and by %+v", token,
			r.group, other, me,
		)
	}
	m.opened[token] = me
	w.checkLeases(r, token)
	w.checkNeededMove(r)
}

// checkLeases checks that only one node serves (I9). With clock leases, only the lease of the
// newest token may be valid, whatever its node knows. A paused node must find its lease expired,
// and a node that opens a token late must find that it has none.
func (w *world) checkLeases(r *rep, token shard.Token) {
	if !w.clock {
		return
	}
	_, mine := r.g.LeaseUntil()
	for _, n := range w.nodes {
		o := n.reps[r.group]
		if !n.up || o == nil || o == r || o.gone {
			continue
		}
		t, until := o.g.LeaseUntil()
		if t != 0 && n.clock() < until && (t < token || r.n.clock() < mine) {
			w.fail(
				"I9 no two owners",
				"node %s opens token %d of group %d, with a lease for %v; on node %s that of token %d holds for %v",
				r.n.name, token, r.group, mine-r.n.clock(), n.name, t, until-n.clock(),
			)
		}
	}
}

// checkLeads checks a replica that becomes leader: no lease of an earlier leader may still be valid
// (I9).
func (w *world) checkLeads(r *rep) {
	if !w.clock || w.cfg.HistoryOnly {
		return
	}
	for _, n := range w.nodes {
		o := n.reps[r.group]
		if !n.up || o == nil || o == r || o.gone || o.g.Term() >= r.g.Term() {
			continue
		}
		if t, until := o.g.LeaseUntil(); t != 0 && n.clock() < until {
			w.fail(
				"I9 no two owners",
				"node %s begins to lead group %d in term %d; on node %s the lease of token %d, of term %d, holds for %v",
				r.n.name, r.group, r.g.Term(), n.name, t, o.g.Term(), until-n.clock(),
			)
		}
	}
}

// checkAccess checks an access to storage that is allowed: its token must be the newest one applied
// here (I6).
func (w *world) checkAccess(s *serving) {
	if f := s.r.image().fence; !w.cfg.HistoryOnly && (s.t.IsLost() || f.Token != s.token ||
		f.Released) {
		w.fail(
			"I6 stale access fails",
			"node %d: access under token %d of group %d; the fence here says %+v", s.r.n.id,
			s.token, s.r.group, f,
		)
	}
}
