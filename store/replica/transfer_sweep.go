package replica

import (
	"time"

	"github.com/ringfence/ringfence/ring"
)

// sweepTransfers discards the partial snapshots that their replicas no longer need. A sender that
// gives up does not say so. Without the sweep, its data would stay on disk until another snapshot
// begins, which a healthy node may never see.
func (d *Driver) sweepTransfers() {
	t := &d.transfers
	if !t.mu.TryLock() { // its holder may wait for the disk; the next tick tries again
		return
	}
	defer t.mu.Unlock()

	for g, in := range t.groups {
		m := d.groups[g]
		if m != nil && !in.swept && in.isObsolete(m.g.Term(), m.g.Applied(), time.Since(in.last)) {
			in.swept = true
			go d.discardPartial(g, in)
		}
	}
}

// isObsolete reports whether a replica with this term and applied index has no use for the
// snapshot, whose last chunk came idle ago.
//
// Raft ignores a snapshot of an earlier term. Within a term, both other conditions are needed, or a
// transfer could restart forever. At a low rate, the chunks of a needed snapshot are far apart. And
// a leader that has missed the replica's progress learns it from the answer to a whole snapshot.
func (in *incoming) isObsolete(term, applied uint64, idle time.Duration) bool {
	if in.msg.GetTerm() < term {
		return true
	}
	return in.msg.GetSnapshot().GetMetadata().GetIndex() <= applied && idle > incomingIdle
}

// discardPartial removes a snapshot's data, unless its transfer has ended meanwhile. It holds the
// lock while it writes, because the group's next installation cannot begin before this one ends.
func (d *Driver) discardPartial(g ring.GroupID, in *incoming) {
	t := &d.transfers
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.groups[g] != in {
		return
	}

	delete(t.groups, g)
	d.removeUnused(in.in)
}
