package sim

import (
	"slices"
	"sort"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringfence/ringfence/store/replica"
	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/store/shard"
)

// backup is what an omniscient observer knows about moments, and about the writes around them.
type backup struct {
	moments    []taken
	submitted  []map[batchID]time.Duration // by group
	told       [][]telling                 // by group, ascending in both fields
	hangsUntil time.Duration               // the bucket hangs, so no round begins
}

// taken is a moment that a writer has counted.
type taken struct {
	round group.Round
	when  time.Duration
	at    []shard.Position // by shard
}

// telling is the first time that something left which depends on a log entry.
type telling struct {
	index uint64
	when  time.Duration
}

func newBackup(groups int) *backup {
	b := &backup{told: make([][]telling, groups)}
	for range groups {
		b.submitted = append(b.submitted, map[batchID]time.Duration{})
	}
	return b
}

func (w *world) took(round group.Round, at []shard.Position) {
	w.trace("moment", uint64(round.Token), round.Number, 0)
	w.stats.Moments++
	w.backup.moments = append(w.backup.moments, taken{round, w.now, at})
}

// hangFor is how long the bucket hangs.
const hangFor = 3 * time.Second

// hangsAfter reports whether the lifts of these marks are lost, and the bucket then hangs. That
// happens once, in the calm. Calls must go on (I24).
func (w *world) hangsAfter(marks []shard.Position) bool {
	if w.backup.hangsUntil != 0 || w.now < w.calm+serveWithin || w.now > w.stop-2*hangFor {
		return false
	}
	w.backup.hangsUntil = w.now + hangFor
	w.trace("bucket hangs", 0, 0, 0)
	w.after(hangFor, func() {
		waiting := 0
		for s, p := range marks {
			if w.gates[s+1] <= p.Index {
				waiting++
			}
		}
		// By chance a few shards may have had no write.
		if 2*waiting > len(marks) && !w.cfg.HistoryOnly {
			w.fail("I24 calls go on",
				"%d of %d shards have acknowledged no write for %v after a mark",
				waiting, len(marks), hangFor)
		}
	})
	return true
}

// checkMoments checks the moments of a run. It does so at the end, because a mark may name entries
// that no replica has applied yet, and that the model therefore does not know.
func (w *world) checkMoments() {
	b := w.backup
	if b == nil || w.cfg.HistoryOnly {
		return
	}
	if n := len(b.moments); n == 0 || b.moments[n-1].when < w.stop-hangFor {
		w.fail("I16 liveness", "no moment has counted in the last %v of the calm", hangFor)
	}
	b.moments = slices.DeleteFunc(b.moments, func(t taken) bool {
		for s, p := range t.at {
			if p.Index > w.models[s+1].last() {
				return t.when > w.stop // else checkCopy reports it
			}
		}
		return false
	})
	for g := 1; g < w.groups; g++ {
		w.checkCopy(g)
		if w.broken != nil {
			return
		}
	}
	w.checkInstants()
}

// checkCopy copies a shard's log from moment to moment, as a backup does. Each copy must have the
// model's state and the marked fence (I23).
func (w *world) checkCopy(g int) {
	m := w.models[g]
	var marks []shard.Position
	for _, t := range w.backup.moments {
		marks = append(marks, t.at[g-1])
	}
	// A replaced writer may finish its last try late.
	sort.SliceStable(marks, func(i, j int) bool { return marks[i].Index < marks[j].Index })
	at, state, sum := shard.Position{Index: 1}, map[string]string{}, uint64(0)
	for _, mark := range marks {
		if mark.Index > m.last() {
			w.fail("I23 copy", "group %d: a moment has entry %d, which is not committed", g,
				mark.Index)
			return
		}
		var entries []*raftpb.Entry
		for i := at.Index + 1; i <= mark.Index; i++ {
			entries = append(entries, m.at(i).entry)
		}
		writes, reached, err := replica.Effects(at, entries)
		for i := range writes {
			sum += putState(state, &writes[i])
		}
		if want := m.at(mark.Index).sum; err != nil || reached != mark || sum != want {
			w.fail("I23 copy", "group %d: the copy has state %x at %+v (%v); want %x at %+v", g,
				sum, reached, err, want, mark)
			return
		}
		at = reached
	}
}

// checkInstants checks that each moment has all writes that were acknowledged before some instant,
// and none that was submitted after it (I22). That is so unless a write that it lacks was
// acknowledged before one that it has was submitted.
func (w *world) checkInstants() {
	// By group and index: the last submission up to there.
	newest := make([][]time.Duration, w.groups)
	for g := 1; g < w.groups; g++ {
		at := make([]time.Duration, w.models[g].last()+1)
		for id, index := range w.models[g].where {
			at[index] = max(at[index], w.backup.submitted[g][id])
		}
		for i := 1; i < len(at); i++ {
			at[i] = max(at[i], at[i-1])
		}
		newest[g] = at
	}
	for _, t := range w.backup.moments {
		last, in := time.Duration(0), 0
		for s, p := range t.at {
			if when := newest[s+1][p.Index]; when > last {
				last, in = when, s+1
			}
		}
		for s, p := range t.at {
			told := w.backup.told[s+1]
			i := sort.Search(len(told), func(i int) bool { return told[i].index > p.Index })
			if i < len(told) && told[i].when < last {
				w.fail("I22 moments", "round %+v, counted at %v, has a write of group %d that was "+
					"submitted at %v. It has group %d up to entry %d, of token %d; but entry %d, "+
					"of token %d, was acknowledged at %v", t.round, t.when, in, last, s+1, p.Index,
					p.Fence.Token, told[i].index, w.models[s+1].at(told[i].index).fence.Token,
					told[i].when)
				return
			}
		}
	}
}
