package sim

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/store/shard"
)

// With Profile.Work, some shards also have workers: objects that use messages, schedules, expiry
// and Find. This file plays the host's side of their events, and work_loop.go the rest of the host.
// work_class.go is their class, and work_check.go has the invariants.

// job is one event of a worker.
type job struct {
	s  *serving
	ev tenure.Event
	a  *tenure.Activation

	body     func(*job)
	answer   func(ok bool) // ok: the body has ended without a failure, and the gate has opened
	delivery *post.Envelope
	expires  bool // the scheduler has sent it for the expiry

	began  int64 // time of day
	writes []shard.Write
	facts  []fact // what the writes mean
	proved bool
	over   bool

	dropped bool // see endDropped
}

func (s *serving) deliverJob(id actor.ID, j *job) {
	policy := s.r.n.w.policy
	policy.Mailbox, policy.Interleaved = 8, interleaved(id)
	j.s, j.ev.Object, j.ev.Data = s, id, j
	s.do(s.t.Deliver(nil, &j.ev, &policy))
}

// doWork executes an action that concerns a worker, and reports whether it was one.
func (s *serving) doWork(a *tenure.Action) bool {
	if wake, ok := a.Waiter.(func(tenure.Why)); ok {
		wake(a.Why)
		return true
	}
	if a.Kind == tenure.ActDrop {
		delete(s.work.memory, a.Activation)
	}
	if a.Event == nil {
		return false
	}
	j, ok := a.Event.Data.(*job)
	switch {
	case !ok:
	case a.Kind == tenure.ActStart:
		j.a = a.Activation
		j.later(0, j.begin)
	default:
		j.answer(a.Kind == tenure.ActRespond && a.Reply == true)
	}
	return ok
}

// later goes on after d, once the lease is valid. It ends an event that can have no effect.
func (j *job) later(d time.Duration, fn func()) {
	s, n, inc := j.s, j.s.r.n, j.s.work.inc
	n.w.after(d+n.w.between(5*time.Microsecond, 50*time.Microsecond), func() {
		n.do(inc, func() {
			switch ok, over := s.r.valid(s.token); {
			case j.over:
				return
			case over || s.t.Broken(&j.ev) != 0:
				j.writes, j.facts = nil, nil
				j.end(false)
			case ok:
				fn()
			default:
				j.later(timing.Tick/5, fn)
			}
			n.drain(s.r)
		})
	})
}

// begin deletes the object if it has expired, as run.admit does, and then runs the body.
func (j *job) begin() {
	s, w := j.s, j.s.r.n.w
	j.began, j.proved = s.r.n.wall(), w.clock
	expired := must(j.work().Expired(j.began)) && (j.expires || !mutant.has(lazyExpiry))
	if _, active := s.work.memory[j.a]; expired && active && !mutant.has(expiryInMemory) {
		w.stats.Work[retiredEvents]++
		s.do(s.t.Retire(nil, &j.ev))
		return
	}
	if !expired {
		j.body(j)
		return
	}
	j.add(must(j.work().Removal()))
	j.add(must(j.work().ExpireReceipts(j.began)))
	j.add([]shard.Write{{Key: j.dataKey(), Delete: true}})
	j.note(fact{kind: erased})
	j.checkErased()
	j.submit()
	j.later(0, func() { j.body(j) })
}

// outside releases the turn until wait calls back. The event must have no writes.
func (j *job) outside(wait func(back func()), then func()) {
	s, n, inc := j.s, j.s.r.n, j.s.work.inc
	s.do(s.t.Yield(nil, &j.ev))
	returned := false
	wait(func() {
		n.do(inc, func() {
			if !returned && !j.over {
				returned = true
				s.do(s.t.Reacquire(nil, &j.ev, func(tenure.Why) { j.later(0, then) }))
				n.drain(s.r)
			}
		})
	})
}

// batch returns the writes, which must become the next batch.
func (j *job) batch() []shard.Write {
	ws := j.writes
	if len(ws) > 0 && j.s.t.Broken(&j.ev) == 0 {
		j.s.work.office.Stamp(ws)
		j.s.record(j.facts...)
	}
	j.writes, j.facts = nil, nil
	return ws
}

func (j *job) submit() { j.s.do(j.s.t.Submit(nil, j.a, j.batch())) }

// last runs fn, which adds the host's records to the last batch.
func (j *job) last(apart weakness, fn func()) {
	if !mutant.has(apart) || len(j.writes) == 0 {
		fn()
		return
	}
	j.submit()
	j.later(j.s.r.n.w.between(0, timing.Tick), fn)
}

func (j *job) end(ok bool) {
	j.over = true
	if j.dropped {
		j.endDropped(ok)
		return
	}
	j.s.do(j.s.t.Ended(nil, &j.ev, tenure.End{Writes: j.batch(), Reply: ok, Touched: true,
		Proved: j.proved}))
}

// skip answers at once, without the output gate.
func (j *job) skip(ok bool) {
	j.over = true
	j.s.do(j.s.t.Skip(nil, &j.ev, ok))
}

func (j *job) panics() {
	j.over = true
	j.s.do(j.s.t.Reset(nil, &j.ev, tenure.End{Touched: true, Proved: j.proved}, nil, nil))
}

func (j *job) note(f fact) {
	f.object = j.ev.Object
	j.facts = append(j.facts, f)
}

func (j *job) add(ws []shard.Write) {
	for _, w := range ws {
		if i := j.find(w.Key); i >= 0 {
			j.writes[i] = w
		} else {
			j.writes = append(j.writes, w)
		}
	}
}

func (j *job) find(key []byte) int {
	return slices.IndexFunc(j.writes, func(w shard.Write) bool { return bytes.Equal(w.Key, key) })
}

func (j *job) work() work.Object { return work.Object{ID: j.ev.Object, Reader: j} }

// Get implements work.Reader.
func (j *job) Get(key []byte) ([]byte, bool, error) {
	if i := j.find(key); i >= 0 {
		return j.writes[i].Value, !j.writes[i].Delete, nil
	}
	if value, present, found := j.s.t.Lookup(j.a, key); found {
		return value, present, nil
	}
	return state(j.s.r.kv()).Get(key)
}

// List implements work.Reader.
func (j *job) List(start, end []byte, limit int) ([]shard.Write, error) {
	seen := state(j.s.r.kv()).within(start, end)
	unapplied, _ := j.s.t.Unapplied(j.a, start, end)
	for _, w := range slices.Concat(unapplied, j.writes) {
		putState(seen, &w)
	}
	return work.Stored(seen, j.ev.Object).List(start, end, limit)
}

// state is a shard.Reader.
type state map[string]string

func (s state) Get(key []byte) ([]byte, bool, error) {
	v, ok := s[string(key)]
	return []byte(v), ok, nil
}

func (s state) within(start, end []byte) state {
	part := state{}
	for k, v := range s {
		if k >= string(start) && (end == nil || k < string(end)) {
			part[k] = v
		}
	}
	return part
}

// Scan does not scan in reverse.
func (s state) Scan(start, end []byte, _ bool, fn func(key, value []byte) bool) error {
	for _, k := range slices.Sorted(maps.Keys(s.within(start, end))) {
		if !fn([]byte(k), []byte(s[k])) {
			break
		}
	}
	return nil
}

// must ends the run if a record cannot be read.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
