package sim

import (
	"encoding/binary"
	"maps"

	"github.com/cespare/xxhash/v2"

	"github.com/ringfence/ringfence/store/replica/group"
)

// Some nodes apply tasks early, as the real driver does. While a replica holds an open token, its
// group counts a task as applied as soon as it is committed, and the owner reads the task's writes
// from memory. The task is stored some ticks later, in order, and before anything that must find it
// on disk: see the contract of group.Output.

// flushTicks is the number of ticks between two flushes.
const flushTicks = 4

// unflushed has the tasks that a replica's group has applied and its disk does not hold yet.
type unflushed struct {
	tasks []*group.ApplyTask
	kv    map[string]string // the state including these tasks; nil if there are none
	sum   uint64            // checksum of kv
	ticks int
}

// drawEarly reports whether a machine applies tasks early, as half of them do. It depends on the
// seed and the machine's number, and not on the random source, because that would change everything
// else in the run.
func drawEarly(cfg *Config, id int) bool {
	if cfg.Stored {
		return false
	}
	b := binary.LittleEndian.AppendUint64(nil, cfg.Seed)
	return xxhash.Sum64(append(b, byte(id)))&1 == 0
}

// mayApplyEarly reports whether a task may be applied before it is stored: no earlier task waits to
// be stored, and the state in memory can represent its writes.
func (r *rep) mayApplyEarly(t *group.ApplyTask) bool {
	if !r.n.appliesEarly || !r.owns() || r.applies > 0 || t.Conf != nil {
		return false
	}
	for i := range t.Writes {
		if t.Writes[i].IsRange() {
			return false
		}
	}
	return true
}

// applyEarly applies a task in memory.
func (r *rep) applyEarly(t *group.ApplyTask) {
	w := r.n.w
	if r.unflushed.kv == nil {
		r.unflushed.kv, r.unflushed.sum = maps.Clone(r.image().kv), r.image().sum
	}
	for i := range t.Writes {
		r.unflushed.sum += putState(r.unflushed.kv, &t.Writes[i])
	}
	r.unflushed.tasks = append(r.unflushed.tasks, t)
	w.stats.Told++
	w.trace("told", r.rid, t.Index, r.unflushed.sum)
	w.checkEarly(r, t)
	r.g.ApplyDone(r.n.clock(), t)
}

// flush stores all unflushed tasks. It returns false if the process ended meanwhile.
func (r *rep) flush() bool {
	for len(r.unflushed.tasks) > 0 {
		t := r.unflushed.tasks[0]
		r.unflushed.tasks = r.unflushed.tasks[1:]
		if !r.store(t) {
			return false
		}
	}
	r.unflushed.tasks, r.unflushed.kv = nil, nil
	return true
}

// tickFlush flushes every few ticks.
func (r *rep) tickFlush() {
	if r.unflushed.ticks++; r.unflushed.ticks%flushTicks == 0 && len(r.unflushed.tasks) > 0 &&
		r.n.effect() {
		r.n.truncate(r)
	}
}

// kv returns the state that the owner reads.
func (r *rep) kv() map[string]string {
	if r.unflushed.kv != nil && !mutant.has(earlyUnread) {
		return r.unflushed.kv
	}
	return r.image().kv
}

// checkEarly checks unflushed tasks, as checkImage does with stored ones: the entries must agree
// with those of all others, and state and fence must follow from them (I2, I20).
func (w *world) checkEarly(r *rep, t *group.ApplyTask) {
	img, m := r.image(), w.models[r.group]
	for i := r.g.Applied() + 1; i <= t.Index; i++ {
		w.observe(r.n, r.group, img.ents[i-img.trunc-1])
	}
	if w.broken != nil || w.cfg.HistoryOnly {
		return
	}
	want := m.at(t.Index)
	if t.Fence != want.fence {
		w.fail(
			"I2 one committing instance",
			"group %d, told of %d on node %d: fence %+v, by the rules %+v", r.group, t.Index,
			r.n.id, t.Fence, want.fence,
		)
	}
	if r.unflushed.sum != want.sum {
		w.fail(
			"I20 replicas agree", "group %d, told of %d on node %d: state %x, by the log %x",
			r.group, t.Index, r.n.id, r.unflushed.sum, want.sum,
		)
	}
}
