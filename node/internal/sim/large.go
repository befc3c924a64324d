package sim

import (
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/parts"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/store/shard"
)

// With Profile.Large, each shard of the workers also has a ledger. Its events add 1 to each of its
// keys, in parts. Package parts plans the batches; this file plays the host around it.

const (
	wholeRule  = "I33 whole events"
	ledgerKeys = 3 // each is a part
	// countKey is written by the batch that commits, as a receipt or the removal of an alarm is.
	countKey = "count"
)

// What Stats.Large counts: the events, and the phase in which a new owner has found one.
const (
	foldedEvents = iota
	foundStaged
	foundCommitted
	foundHalfFolded
	foundFolded
	largeCounts
)

var largeNames = [largeCounts]string{"large events folded", "owners lost before a commit of parts",
	"owners lost right after it", "owners lost within a fold", "owners lost at the end of a fold"}

func ledgerOf(group int) actor.ID { return worker(group, workers) }

func ledgerKey(id actor.ID, name any) []byte {
	return fmt.Append(shard.ObjectPrefix(id.Class, id.Key), name)
}

// callLedgers calls one ledger after another, until the calm.
func (w *world) callLedgers() {
	w.after(w.between(0, 40*time.Millisecond), func() {
		if w.quiet() {
			return
		}

		group := 1 + w.pick(workShards)
		w.ask(group, func(s *serving) { s.deliverLarge((*job).addToLedger) })
		w.callLedgers()
	})
}

// deliverLarge delivers an event of the ledger, which first finishes a fold that it finds.
func (s *serving) deliverLarge(body func(*job)) {
	s.deliverJob(ledgerOf(s.r.group), &job{answer: func(bool) {}, body: func(j *job) {
		stage, ok := findFold(j, j.ev.Object)
		if !ok {
			body(j)
			return
		}
		j.awaitApplied(func() { j.fold(stage, nil, func() { body(j) }) })
	}})
}

func findFold(r post.Getter, id actor.ID) (parts.Stage, bool) {
	record, _, _ := r.Get(shard.ImportKey(id.Class, id.Key))
	return parts.Committed(id, string(record))
}

// tidyStages does what a new owner does about the large events of earlier ones.
func (s *serving) tidyStages() {
	w, stored := s.r.n.w, state(s.r.kv())
	committed, folds := findFold(stored, ledgerOf(s.r.group))
	for _, stage := range must(parts.List(stored)) {
		if stage != committed {
			w.stats.Large[foundStaged]++
			s.later(0, func() {
				s.t.Note(nil, nil)
				s.submit(s.t.Submitted(), stage.Removal())
			})
		}
	}
	if !folds {
		return
	}

	switch in := committed.Range(); len(stored.within(in.Start, in.End)) {
	case ledgerKeys:
		w.stats.Large[foundCommitted]++
	case 0:
		w.stats.Large[foundFolded]++
	default:
		w.stats.Large[foundHalfFolded]++
	}
	s.later(0, func() { s.deliverLarge(func(j *job) { j.end(true) }) })
}

func (j *job) addToLedger() {
	w, id := j.s.r.n.w, j.ev.Object
	next := fmt.Append(nil, w.checkLedger(j, id)+1)
	stage := parts.Stage{Object: id, Name: w.diary.newID()}

	var store func(i int)
	store = func(i int) {
		if i < ledgerKeys {
			part := stage.Store([]shard.Write{{Key: ledgerKey(id, i), Value: next}})
			j.store(part, func() { store(i + 1) })
			return
		}

		commit := append(stage.Commit(), shard.Write{Key: ledgerKey(id, countKey), Value: next})
		j.store(commit, func() { j.fold(stage, nil, func() { j.end(true) }) })
	}
	store(0)
}

func (j *job) fold(stage parts.Stage, from []byte, then func()) {
	ws := must(stage.Read(state(j.s.r.kv()), from))
	if ws == nil {
		j.s.r.n.w.stats.Large[foldedEvents]++
		j.store(stage.Finish(), then)
		return
	}

	batch := must(stage.Fold(ws, j.s.work.office.Origin()))
	j.store(batch, func() { j.fold(stage, parts.After(ws), then) })
}

// store submits a batch, and continues when it is applied.
func (j *job) store(ws []shard.Write, then func()) {
	j.add(ws)
	j.submit()
	j.awaitApplied(then)
}

func (j *job) awaitApplied(then func()) {
	j.s.do(j.s.t.Await(nil, j.a, func(tenure.Why) { j.later(0, then) }))
}

// checkLedger checks that each key has counted each committed event once, and returns their number
// (I33).
func (w *world) checkLedger(r post.Getter, id actor.ID) uint64 {
	count, _, _ := r.Get(ledgerKey(id, countKey))
	for i := range ledgerKeys {
		if value, _, _ := r.Get(ledgerKey(id, i)); string(value) != string(count) {
			w.fail(wholeRule, "%v has committed %q events, and its key %d has %q", id, count, i, value)
		}
	}
	return number("0" + string(count))
}

// checkLedgers checks that no large event is left over in the end (I33).
func (w *world) checkLedgers() {
	for group := 1; group <= workShards; group++ {
		stored, id := state(w.models[group].state), ledgerOf(group)
		w.checkLedger(stored, id)
		if _, folds := findFold(stored, id); folds || len(must(parts.List(stored))) > 0 {
			w.fail(wholeRule, "a large event of %v is neither finished nor removed", id)
		}
	}
}
