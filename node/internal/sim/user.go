package sim

import (
	"encoding/binary"
	"time"

	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/store/shard"
)

// running is one event of one object: users' code with a few steps in virtual time. Other events
// happen between the steps.
type running struct {
	s      *serving
	q      request
	ev     *tenure.Event
	a      *tenure.Activation
	writes []shard.Write
	pos    uint64  // the object's last submitted batch when the event ended
	result Version // its result
	failed bool    // it panicked, so its writes are dropped
	denied bool    // an access to storage failed
	touch  bool    // it touched storage
	proved bool    // the lease was valid by the clock when it began
	synced bool    // its writes are already submitted
	stored int64   // the due time of an alarm that was not due
	over   bool    // it has ended or was reset: further steps are void
	says   *saying // what it sends to the object's socket
	woken  func()  // next step after the event it waits for
}

// memory is the object's value that an activation remembers.
type memory struct{ v Version }

// later continues the event after d and a short random time.
func (u *running) later(d time.Duration, fn func()) {
	n := u.s.r.n
	inc := n.inc
	n.w.after(d+n.w.between(5*time.Microsecond, 50*time.Microsecond), func() {
		n.do(inc, func() {
			if !u.over {
				fn()
				n.drain(u.s.r)
			}
		})
	})
}

// begin starts the event if the lease is valid. Otherwise it waits until the lease is renewed or
// over.
func (u *running) begin() {
	switch ok, over := u.s.r.valid(u.s.token); {
	case u.s.t.IsLost() || over:
		u.moved()
	case ok:
		u.proved = u.s.r.n.w.clock
		u.run()
	default:
		u.later(timing.Tick/5, u.begin)
	}
}

// run constructs the object if necessary, and then runs the method.
func (u *running) run() {
	switch {
	case u.q.kind == opEcho:
		u.later(u.q.wait, u.end)
	case u.s.mem[u.a] == nil:
		u.access(func() {
			u.s.mem[u.a] = &memory{u.get()}
			u.later(0, u.method)
		})
	default:
		u.method()
	}
}

func (u *running) memory() *memory { return u.s.mem[u.a] }

func (u *running) method() {
	early := u.s.r.n.w.chance(0.5) // read first and then wait, or the other way round
	switch u.q.kind {
	case opFire:
		u.access(u.fireAlarm)
	case opCall:
		u.access(func() {
			read := u.get()
			u.callAnother(func() { u.access(func() { u.put(read) }) })
		})
	case opIncrement, opOnce, opAlarm:
		u.access(func() {
			if u.q.kind == opOnce && u.recall() {
				return
			}
			read := u.get()
			u.later(u.q.wait, func() { u.access(func() { u.put(read) }) })
		})
	case opBlind:
		u.later(u.q.wait, func() { u.access(func() { u.put(u.memory().v) }) })
	case opRead:
		if early {
			u.access(func() {
				u.result = u.get()
				u.later(u.q.wait, u.end)
			})
			return
		}
		u.later(u.q.wait, func() {
			u.access(func() {
				u.result = u.get()
				u.end()
			})
		})
	case opStale:
		if early {
			u.access(func() { u.put(u.memory().v) })
			return
		}
		fallthrough
	case opMemoryRead:
		if early {
			u.result = u.memory().v
		}
		u.later(u.q.wait, func() {
			if !early {
				u.result = u.memory().v
			}
			u.end()
		})
	}
}

// access guards every access to storage. It checks the lease of the activation, waits while its
// state is unknown, and fails once it is over.
func (u *running) access(fn func()) {
	s, w := u.s, u.s.r.n.w
	u.touch = true
	token := s.token
	if cur := s.r.own.serve; mutant.has(currentLease) && cur != nil {
		token = cur.token
	} else if s.t.IsLost() {
		u.moved()
		return
	}
	ok, over := s.r.valid(token)
	switch {
	case ok:
		w.checkAccess(s)
		fn()
	case over:
		u.moved()
	default:
		w.stats.Waited++
		u.later(timing.Tick/5, func() { u.access(fn) })
	}
}

// moved ends the event with the error of a lost lease, which users' code does not handle.
func (u *running) moved() {
	u.s.r.n.w.stats.Moved++
	u.denied, u.writes = true, nil
	u.end()
}

// get reads the object: from the cache, which includes unapplied writes, or else from the applied
// state.
func (u *running) get() Version {
	key := []byte(objectKey(u.q.object))
	if cur := u.s.r.own.serve; mutant.has(currentLease) && cur != nil && cur != u.s {
		return versionIn(u.s.r.kv(), u.q.object)
	}
	pos := u.s.t.Pos(u.a)
	if value, present, found := u.s.t.Lookup(u.a, key); found {
		if !present {
			return Version{}
		}
		_, v, _ := decodeVersion(key, value)
		return v
	}
	value, present := u.s.r.kv()[string(key)]
	u.s.t.Fill(u.a, key, []byte(value), present, pos)
	return versionIn(u.s.r.kv(), u.q.object)
}

// read returns one of the host's records as this event sees it.
func (u *running) read(key []byte) (value []byte, ok bool) {
	if value, present, found := u.s.t.Lookup(u.a, key); found {
		return value, present
	}
	v, ok := u.s.r.kv()[string(key)]
	return []byte(v), ok
}

// replyKey returns the key of an idempotent call's remembered reply.
func (u *running) replyKey() []byte {
	id := objectID(u.q.object)
	return binary.BigEndian.AppendUint64(shard.MetaKey(id.Class, id.Key, shard.MetaReply), u.q.op)
}

// recall answers an idempotent call with the result of an earlier try. It returns false if there is
// none.
func (u *running) recall() bool {
	b, ok := u.read(u.replyKey())
	if !ok {
		return false
	}
	u.s.r.n.w.stats.Recalled++
	u.result = parseVersion(b)
	u.end()
	return true
}

// submitNow submits the writes so far and continues at once.
func (u *running) submitNow() {
	writes := u.writes
	u.writes = nil
	u.submitted(u.s.t.Submit(nil, u.a, writes))
}

// put writes the version after prev. Sometimes the event then waits until it is durable, or panics.
func (u *running) put(prev Version) {
	w := u.s.r.n.w
	u.submitDrafts()
	u.result = Version{prev.Number + 1, u.q.op, prev.Op}
	u.memory().v = u.result
	u.writes = append(u.writes, shard.Write{Key: []byte(objectKey(u.q.object)),
		Value: encodeVersion(u.result)})
	switch {
	case u.q.kind == opOnce:
		if mutant.has(dedupApart) {
			u.submitNow()
		}
		u.writes = append(u.writes, shard.Write{Key: u.replyKey(), Value: encodeVersion(u.result)})
	case u.q.kind == opAlarm && w.now < w.calm:
		u.setAlarm()
	}
	switch p := w.rng.Float64(); {
	case p < 0.04:
		u.sync()
	case p < 0.06 && u.q.kind != opFire && !w.quiet():
		u.panics()
	default:
		u.end()
	}
}

// sync submits the writes so far and continues when they are applied.
func (u *running) sync() {
	u.s.r.n.w.stats.Syncs++
	if u.s.t.IsLost() {
		u.moved()
		return
	}
	writes := u.writes
	u.writes, u.synced, u.woken = nil, true, u.finish
	u.submitted(u.s.t.Submit(nil, u.a, writes))
	u.s.do(u.s.t.Await(nil, u.a, u))
}

// finish ends the event after a sync.
func (u *running) finish() {
	u.s.r.n.w.checkGate(u.s.r, u.s.token, u.s.last[u.q.object], u.q.op)
	u.end()
}

// panics resets the activation. The event's writes since its last sync are dropped.
func (u *running) panics() {
	u.s.r.n.w.stats.Panics++
	u.failed, u.over, u.writes = true, true, nil
	u.pos = u.s.last[u.q.object]
	u.s.do(
		u.s.t.Reset(
			nil, u.ev,
			tenure.End{Bytes: replyBytes, Touched: u.touch, Denied: u.denied, Proved: u.proved},
			nil, nil,
		),
	)
}

const replyBytes = 40

func (u *running) end() {
	if mutant.has(currentLease) && u.s.t.IsLost() {
		u.endElsewhere()
	}
	u.over = true
	u.speak()
	u.submitted(
		u.s.t.Ended(
			nil, u.ev,
			tenure.End{Writes: u.writes, Bytes: replyBytes, Touched: u.touch, Denied: u.denied,
				Proved: u.proved},
		),
	)
}

// submitted records the batch that the reply depends on, and then executes the actions.
func (u *running) submitted(actions []tenure.Action) {
	for i := range actions {
		if a := &actions[i]; a.Kind == tenure.ActSubmit && a.Activation == u.a {
			u.s.last[u.q.object] = a.Pos
		}
	}
	u.pos = u.s.last[u.q.object]
	u.s.do(actions)
}

// endElsewhere is a mutant: the storage handle writes under the node's current lease.
func (u *running) endElsewhere() {
	cur := u.s.r.own.serve
	if cur == nil || len(u.writes) == 0 || cur.acts[u.q.object] == nil {
		return
	}
	cur.do(cur.t.Submit(nil, cur.acts[u.q.object], u.writes))
}
