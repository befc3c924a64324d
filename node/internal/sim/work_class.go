package sim

import (
	"fmt"
	"strconv"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/store/shard"
)

// This file is the class of the workers. Each of its methods does a few things at random. Its one
// value says when it expires, so that an event can tell data that it should not see.

const (
	workerClass = "Worker"
	workerIndex = "index"
	workShards  = 3
	workers     = 3 // in each shard: one plain, one interleaved, and a plain one that never expires
)

func worker(group, i int) actor.ID {
	return actor.ID{Class: workerClass, Key: fmt.Sprintf("<%d.%d>", group, i)}
}

func groupOf(id actor.ID) int      { return int(id.Key[1] - '0') }
func interleaved(id actor.ID) bool { return id.Key[3] == '1' }
func mayExpire(id actor.ID) bool   { return id.Key[3] != '2' }

func (w *world) aWorker() actor.ID { return worker(1+w.pick(workShards), w.pick(workers)) }

func number(s string) uint64 { return must(strconv.ParseUint(s, 10, 64)) }

// callWorkers calls one worker after another. What is set last has time to fall due in the calm.
func (w *world) callWorkers() {
	w.after(w.between(0, 60*time.Millisecond), func() {
		if w.now > w.calm+time.Second {
			return
		}
		id := w.aWorker()
		w.ask(groupOf(id), func(s *serving) {
			s.deliverJob(id, &job{answer: func(bool) {}, body: func(j *job) {
				j.method(fact{kind: called}, j.end)
			}})
		})
		w.callWorkers()
	})
}

func (j *job) dataKey() []byte {
	return append(shard.ObjectPrefix(workerClass, j.ev.Object.Key), 'v')
}

// storedExpiry returns what the worker's value says, or 0.
func (j *job) storedExpiry() int64 {
	if b, ok, _ := j.Get(j.dataKey()); ok {
		return int64(number(string(b)))
	}
	return 0
}

// method runs the constructor if necessary, and a method, whose effect is f if it succeeds.
func (j *job) method(f fact, then func(ok bool)) {
	w, memory := j.s.r.n.w, j.s.work.memory
	if _, constructed := memory[j.a]; !constructed {
		memory[j.a] = j.storedExpiry()
	}
	j.checkUnexpired(memory[j.a], j.storedExpiry())
	pause := func() time.Duration {
		if w.quiet() || w.chance(0.7) {
			return 0
		}
		return w.mostlyShort(time.Millisecond, timing.Election()/2)
	}
	write := func() {
		if p := w.rng.Float64(); p < 0.04 && !w.quiet() {
			then(false)
			return
		}
		j.note(f)
		j.act(f.kind == called)
		j.add([]shard.Write{{Key: j.dataKey(), Value: fmt.Append(nil, memory[j.a])}})
		j.later(pause(), func() {
			if !w.quiet() && w.chance(0.02) {
				j.panics()
			} else {
				then(true)
			}
		})
	}
	write = j.withBurst(f, write, then)
	switch p := w.rng.Float64(); {
	case p < 0.2 && f.kind == called && w.trial == nil:
		j.outside(j.findOthers, write)
	case p < 0.4:
		j.outside(func(back func()) { w.after(pause(), back) }, write)
	default:
		write()
	}
}

// findOthers reads the index of one shard. The event's writes depend on what it finds.
func (j *job) findOthers(back func()) {
	w, waits := j.s.r.n.w, true
	w.ask(1+w.pick(workShards), func(s *serving) {
		s.serveFind(func(values []uint64) {
			w.carry(func() {
				for i := 0; i < len(values) && waits; i++ {
					j.note(fact{kind: found, id: values[i]})
				}
				waits = false
				back()
			})
		})
	})
	w.after(timing.Election()/2, func() {
		waits = false
		back()
	})
}

// act makes some writes. Only calls make many, so that the work dies down.
func (j *job) act(much bool) {
	w, o, now := j.s.r.n.w, j.work(), j.s.r.n.wall()
	does := func(p float64) bool { return w.chance(p) && (much || w.now < w.calm && w.chance(0.2)) }
	soon := func() int64 {
		return now + w.mostlyShort(time.Millisecond, 3*time.Second).Milliseconds()
	}
	name := string(rune('a' + w.pick(4)))
	for i := 0; i < 3 && does(0.35); i++ {
		m := &post.Message{Origin: j.s.work.office.Origin(), To: w.aWorker(), Method: "Do"}
		if w.chance(0.3) {
			m.ReplyTo = "Do"
		}
		j.send(m)
	}
	if does(0.3) {
		s := work.Schedule{Name: name, Method: "Do", Nonce: w.diary.newID(),
			When: work.When{At: soon()}}
		if w.chance(0.1) {
			s.When = work.When{Spec: "* * * * *"}
		}
		// With an argument of its own, it never equals the schedule that it replaces.
		j.add(must(o.SetSchedule(s, fmt.Append(nil, s.Nonce), now)))
		j.note(fact{kind: scheduled, id: s.Nonce, name: name, at: s.When.At})
	} else if does(0.05) {
		j.add(must(o.Unschedule(name)))
		j.note(fact{kind: unscheduled, name: name})
	}
	if does(0.3) {
		id := w.diary.newID()
		j.add(must(o.SetIndex(work.IndexEntry{Index: workerIndex, By: must(work.EncodeBy(id)),
			Value: fmt.Append(nil, id)})))
		j.note(fact{kind: indexed, id: id})
	}
	if mayExpire(o.ID) && does(0.08) {
		j.s.work.memory[j.a] = soon()
		j.add(must(o.SetExpiry(j.s.work.memory[j.a])))
	}
}

// send sends a message. Its tag names it.
func (j *job) send(m *post.Message) {
	id := j.s.r.n.w.diary.newID()
	m.Tag = fmt.Sprint(id)
	ws := m.Writes(j.ev.Object, len(j.writes))
	if mutant.has(numberedAtSend) {
		j.s.work.office.Stamp(ws)
	}
	j.add(ws)
	j.note(fact{kind: sent, id: id, to: m.To})
}
