package sim

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/store/shard"
)

// diary is what an omniscient observer knows about the workers: what each submitted batch means. At
// the end of a run, the logs say which batches have taken effect.
type diary struct {
	facts []fact
	ids   uint64
	tries map[[2]actor.ID]time.Duration // by sender and receiver: when the last delivery began
}

type factKind uint8

const (
	called      factKind = iota
	sent                 // the message id, to
	received             // the method of message id has run
	removed              // the sender's shard takes message id as done
	scheduled            // id, under name, for at; at is 0 for a cron
	unscheduled          // name
	ran                  // the method of schedule id has run for at, and began at now
	indexed              // an entry with the value id
	found                // an event has found that entry
	erased               // the object has expired
)

type fact struct {
	kind       factKind
	object, to actor.ID
	id         uint64
	name       string
	at, now    int64

	group int
	batch batchID
	index uint64 // of the batch in the log
	when  time.Duration
}

// What Stats.Work counts.
const (
	receivedMessages = iota
	repeatedDeliveries
	failedDeliveries
	ranSchedules
	erasedObjects
	retiredEvents
	foundEntries
	workCounts
)

var workNames = [workCounts]string{"messages run", "deliveries answered from a receipt",
	"deliveries failed", "schedules run", "objects expired", "events that began again after that",
	"index entries found"}

func (d *diary) newID() uint64 {
	d.ids++
	return d.ids
}

func (d *diary) tried(from, to actor.ID, now time.Duration) {
	if d.tries == nil {
		d.tries = map[[2]actor.ID]time.Duration{}
	}
	d.tries[[2]actor.ID{from, to}] = now
}

// record notes what the next batch means.
func (s *serving) record(facts ...fact) {
	w := s.r.n.w
	for _, f := range facts {
		f.group, f.batch, f.when = s.r.group, batchID{s.token, s.t.Submitted() + 1}, w.now
		w.trace("fact", uint64(f.kind), f.id, f.batch.seq)
		w.diary.facts = append(w.diary.facts, f)
	}
}

// checkUnexpired checks the expiries that a worker's data names, in memory and in storage (I27).
func (j *job) checkUnexpired(expiries ...int64) {
	for _, at := range expiries {
		if at != 0 && at <= j.began {
			j.s.r.n.w.fail("I27 expiry", "an event of %v at %d sees data that expired at %d",
				j.ev.Object, j.began, at)
		}
	}
}

// checkErased checks that the writes of j leave no key that names its object, but those of its
// messages and receipts (I27).
func (j *job) checkErased() {
	for _, w := range must(j.List(nil, nil, 0)) {
		e, _ := work.ParseEntry(w.Key)
		id, part := work.Split(e.ID)
		_, isRetry := post.RefOf(id, part)
		if strings.Contains(string(w.Key), j.ev.Object.Key) && !shard.IsRecord(w.Key, shard.Post) &&
			!shard.IsPostKey(w.Key) && !isRetry && !shard.IsSweep(part) {
			j.s.r.n.w.fail("I27 expiry", "%v has expired, and leaves %s", j.ev.Object,
				shard.DescribeKey(w.Key))
		}
	}
}

// checkWork checks the facts that have taken effect, and what is stored in the end.
func (w *world) checkWork() {
	if w.diary == nil {
		return
	}
	var facts []fact
	for _, f := range w.diary.facts {
		if f.index = w.models[f.group].where[f.batch]; f.index != 0 {
			facts = append(facts, f)
		}
	}
	slices.SortStableFunc(facts, func(a, b fact) int { return cmp.Compare(a.index, b.index) })
	w.checkCauses(facts)
	w.checkMessages(facts)
	if w.cfg.Profile.Large {
		w.checkLedgers()
	}
	for i := range workShards * workers {
		id := worker(1+i/workers, i%workers)
		o := work.Stored(state(w.models[groupOf(id)].state), id)
		w.checkSchedules(o, facts)
		if at := must(o.Expiry()); at != 0 && at < w.overdue() {
			w.fail("I27 expiry", "%v has expired at %d, and is still stored", id, at)
		}
	}
}

// checkCauses checks that neither a moment (I22) nor the end (I4) has an effect without its cause.
// The causes are in other shards, and have left through a delivery, a receipt or Find.
func (w *world) checkCauses(facts []fact) {
	causeOf := map[factKind]factKind{received: sent, removed: received, found: indexed}
	first := map[fact]*fact{}
	for i, f := range slices.Backward(facts) {
		first[fact{kind: f.kind, id: f.id}] = &facts[i]
	}
	var moments []taken
	if w.backup != nil {
		moments = w.backup.moments
	}
	var lone *fact
	for i, f := range facts {
		kind, has := causeOf[f.kind]
		cause := first[fact{kind: kind, id: f.id}]
		if f.kind == found {
			w.stats.Work[foundEntries]++
		}
		if has && cause == nil && f.kind != removed { // checkMessages reports that as a loss
			lone = &facts[i]
		}
		for k := 0; has && cause != nil && k < len(moments); k++ {
			if at := moments[k].at; f.index <= at[f.group-1].Index &&
				cause.index > at[cause.group-1].Index {
				w.fail("I22 moments", "round %+v has the effect %+v without its cause %+v",
					moments[k].round, f, *cause)
			}
		}
	}
	if lone != nil {
		w.fail("I4 output gate", "%+v has taken effect, and its cause has not", *lone)
	}
}

// checkMessages checks that each message runs once and in order, or still waits with reason (I25).
// That holds across an expiry too, because no run lasts for work.ReceiptsLife.
func (w *world) checkMessages(facts []fact) {
	messages, before := map[uint64]fact{}, map[uint64]uint64{}
	last := map[[2]actor.ID]uint64{}
	for _, f := range facts {
		line := [2]actor.ID{f.object, f.to}
		if f.kind == sent {
			messages[f.id], before[f.id], last[line] = f, last[line], f.id
		}
	}
	hasRun := map[uint64]bool{}
	for _, f := range facts {
		switch f.kind {
		case erased:
			w.stats.Work[erasedObjects]++
		case received:
			w.stats.Work[receivedMessages]++
			if hasRun[f.id] {
				w.fail("I25 messages", "message %d has run twice on %v", f.id, f.object)
			}
			if !hasRun[before[f.id]] && before[f.id] != 0 {
				w.fail("I25 messages", "message %d has run on %v before the earlier %d",
					f.id, f.object, before[f.id])
			}
			hasRun[f.id] = true
		}
	}
	waits := w.checkWaiting(messages)
	for _, id := range slices.Sorted(maps.Keys(messages)) {
		if !hasRun[id] && !waits[id] {
			w.fail("I25 messages", "a message is lost: %+v", messages[id])
		}
	}
}

// checkWaiting returns the stored messages. The first to each receiver must be new, under way, or
// wait for a retry that is not overdue (I25).
func (w *world) checkWaiting(messages map[uint64]fact) map[uint64]bool {
	waits := map[uint64]bool{}
	for i := range workShards * workers {
		from, behind := worker(1+i/workers, i%workers), map[actor.ID]bool{}
		stored := state(w.models[groupOf(from)].state)
		must(0, post.Each(stored, from, post.Number{}, func(m *post.Waiting) bool {
			id := number(m.Tag)
			moved := max(messages[id].when, w.diary.tries[[2]actor.ID{from, m.To}])
			if !behind[m.To] && moved < w.now-rungWithin && m.Failure.Retry < w.overdue() {
				w.fail("I25 messages", "message %d of %v does not leave: %+v", id, from, m)
			}
			waits[id], behind[m.To] = true, true
			return true
		}))
	}
	return waits
}

// checkSchedules checks that each schedule of an object has run once for each time and not early,
// or was removed, or is stored and not overdue (I26).
func (w *world) checkSchedules(o work.Object, facts []fact) {
	set, live, ranFor := map[uint64]fact{}, map[string]uint64{}, map[uint64]int64{}
	for _, f := range facts {
		switch {
		case f.object != o.ID:
		case f.kind == scheduled:
			set[f.id], live[f.name] = f, f.id
		case f.kind == unscheduled:
			delete(live, f.name)
		case f.kind == erased:
			clear(live)
		case f.kind == ran:
			w.stats.Work[ranSchedules]++
			if due := max(set[f.id].at, f.at); due > f.now {
				w.fail("I26 schedules", "schedule %d of %v is due at %d, and ran at %d", f.id, o.ID,
					due, f.now)
			}
			if f.at <= ranFor[f.id] {
				w.fail("I26 schedules", "schedule %d of %v has run twice for %d", f.id, o.ID, f.at)
			}
			ranFor[f.id] = f.at
			if live[f.name] == f.id && set[f.id].at != 0 {
				delete(live, f.name)
			}
		}
	}
	stored := map[string]uint64{}
	for _, s := range must(o.Schedules()) {
		stored[s.Name] = s.Nonce
		if s.Next() < w.overdue() {
			w.fail("I26 schedules", "a schedule of %v does not run: %+v", o.ID, s)
		}
	}
	if !maps.Equal(stored, live) {
		w.fail("I26 schedules", "%v has the schedules %v, want %v", o.ID, stored, live)
	}
}
