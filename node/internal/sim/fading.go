package sim

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// fading is a leader whose links fail while it changes its group, each at a random step of the
// change. Then the leader goes away. So each replica is left with a different part of the change,
// and they must still elect a leader. Random loss alone almost never gets there.
type fading struct {
	leader uint64 // 0: no leader is fading
	change uint64 // index of the change
	links  [machines]linkFailure
}

// linkFailure says which messages a link of a fading leader loses.
type linkFailure int

const (
	losesChange       linkFailure = iota // the change, and all later entries
	losesLaterEntries                    // the entries after the change
	losesCommit                          // every message that says that the change is committed
	linkFailures
)

// fades reports whether a message is lost because its sender is fading. A message with a change
// may begin that.
func (n *network) fades(from *node, to int, m *raftpb.Message) bool {
	w, f, entries := n.w, &n.fading, m.GetEntries()
	if i := slices.IndexFunc(entries, isChange); i >= 0 && f.leader == 0 && !w.quiet() &&
		entries[i].GetIndex() > m.GetCommit() && w.chance(0.3) {
		f.leader, f.change = m.GetFrom(), entries[i].GetIndex()
		for link := range f.links {
			f.links[link] = linkFailure(w.pick(int(linkFailures)))
		}
		w.trace("fading", f.leader, f.change, 0)
		w.after(w.between(100*time.Millisecond, timing.Election()), func() {
			*f = fading{}
			w.beginTrial(from)
		})
	}
	if m.GetFrom() != f.leader {
		return false
	}
	last := m.GetIndex() + uint64(len(entries))
	switch f.links[to] {
	case losesChange:
		return last >= f.change
	case losesLaterEntries:
		return last > f.change
	}
	return m.GetCommit() >= f.change
}
