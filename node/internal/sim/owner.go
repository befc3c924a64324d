package sim

import (
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/replica/group"
	"github.com/ringfence/ringfence/store/shard"
)

// ownership is a replica's role as owner of its shard: it serves under one token, or not at all.
type ownership struct {
	r     *rep
	serve *serving // nil if it has no open token
}

func (o *ownership) init(r *rep) { o.r = r }

// serving is a tenure and the loop around it.
type serving struct {
	r     *rep
	token shard.Token
	t     *tenure.Tenure
	move  *handingOver // nil if the shard is not being moved

	acts    [objects + 1]*tenure.Activation
	mem     map[*tenure.Activation]*memory
	last    [objects + 1]uint64 // last submitted batch of each object
	lateTil time.Duration       // proposals wait until then
	waiting [][]shard.Write     // these proposals, in order
	rooms   map[*audience]*room // of objects with sockets
	index   []alarm.Change      // changes of the alarm index by batches that are not applied yet
	work    *workshop           // nil without Profile.Work
}

// events handles a group's events in order.
func (o *ownership) events(es []group.Event) {
	for _, e := range es {
		w := o.r.n.w
		w.trace(eventNames[e.Kind], o.r.rid, uint64(e.Token), e.Pos)
		if o.r.group == 0 {
			o.r.n.sequence(o.r, &e)
			continue
		}
		if e.Kind == group.EventOpened {
			w.checkOpened(o.r, e.Token)
			o.serve = &serving{
				r:     o.r,
				token: e.Token,
				t:     tenure.New(e.Token, nil),
				mem:   map[*tenure.Activation]*memory{},
			}
			o.serve.openWork()
			o.r.n.alarms.Open(ring.ShardID(o.r.group-1), e.Token, false)
			o.r.n.wakeAlarms()
			continue
		}
		s := o.serve
		if s == nil || s.token != e.Token {
			continue
		}
		switch e.Kind {
		case group.EventLost:
			o.serve = nil
			o.r.n.alarms.Close(ring.ShardID(o.r.group-1), s.token)
			s.endRooms()
			s.do(s.t.Lost(nil))
		case group.EventApplied:
			s.indexApplied(e.Pos)
			s.postApplied(e.Pos)
			s.do(s.t.Applied(nil, e.Pos))
		case group.EventConfirmed:
			s.do(s.t.Confirmed(nil, e.Pos))
		}
		if !o.r.n.up {
			return
		}
	}
}

var eventNames = [...]string{group.EventLost: "lost", group.EventOpened: "opened",
	group.EventApplied:   "applied",
	group.EventConfirmed: "confirmed"}

// tick evicts activations that are idle, and sometimes others as if memory were short, so that
// objects must load their state again.
func (o *ownership) tick() {
	s := o.serve
	if s == nil {
		return
	}
	s.do(s.t.Tick(nil))
	if s.t.Activations() > 0 && o.r.n.w.chance(0.01) {
		actions, _ := s.t.Evict(nil)
		s.do(actions)
	}
}

// receive handles a request from a client.
func (n *node) receive(q request) {
	w := n.w
	r := n.reps[q.group]
	if r == nil {
		q.answer(answer{outcome: DidNotRun, hint: w.aVoter(q.group)})
		return
	}
	s := r.own.serve
	if s == nil {
		q.answer(answer{outcome: DidNotRun, hint: r.leaderNode()})
		return
	}
	if ok, _ := r.valid(s.token); !ok { // An event starts only under a valid lease.
		q.answer(answer{outcome: DidNotRun, hint: -1})
		return
	}
	w.trace("deliver", r.rid, q.op, uint64(s.token))
	policy := &w.policy
	if q.kind == opStale {
		policy = &w.stalePolicy
	}
	s.do(
		s.t.Deliver(
			nil,
			&tenure.Event{Object: objectID(q.object), Data: &running{s: s, q: q}, Bytes: 100,
				Awaited: q.awaited},
			policy,
		),
	)
	n.drain(r)
}

// valid reports whether a token may be used now, and if not, whether it is over for good.
func (r *rep) valid(token shard.Token) (ok, over bool) {
	t, until := r.g.LeaseUntil()
	if t != token {
		return false, true
	}
	return r.n.clock() < until, false
}

func (r *rep) leaderNode() int {
	if l := uint64(r.g.Leader()); l != 0 {
		return r.n.w.nodeOf(l)
	}
	return -1
}

func objectID(object int) actor.ID {
	return actor.ID{Class: "Register", Key: string(rune('a' + object))}
}

// do executes a tenure's actions in order. Users' code runs later, as events of the scheduler.
func (s *serving) do(actions []tenure.Action) {
	n := s.r.n
	for i := range actions {
		if !n.effect() {
			return
		}
		a := &actions[i]
		if s.work != nil && s.doWork(a) {
			continue
		}
		switch a.Kind {
		case tenure.ActStart:
			u := a.Event.Data.(*running)
			u.ev, u.a = a.Event, a.Activation
			s.acts[u.q.object] = a.Activation
			u.later(0, u.begin)
		case tenure.ActSubmit:
			s.submit(a.Pos, a.Writes)
		case tenure.ActConfirm:
			s.r.g.Confirm(s.token, a.Round)
		case tenure.ActRespond:
			s.respond(a.Event.Data.(*running))
		case tenure.ActRefuse:
			s.refuse(a.Event.Data.(*running), a)
		case tenure.ActWake:
			u := a.Waiter.(*running)
			if a.Why == 0 {
				u.later(0, u.woken)
			} else {
				u.later(0, u.moved)
			}
		case tenure.ActDrop:
			n.w.stats.Dropped++
			delete(s.mem, a.Activation)
		}
	}
	s.stepMove()
}

// submit proposes a batch, at once or after a delay of the owner. Then all later batches wait too.
// Sometimes a copy of a proposal reaches another replica much later.
func (s *serving) submit(pos uint64, writes []shard.Write) {
	w, n := s.r.n.w, s.r.n
	if m := w.models[s.r.group]; m.submitted != nil {
		m.submitted[batchID{s.token, pos}] = writes
	}
	if w.faulty(strayProposal) && w.chance(0.05) {
		b := shard.AppendBatchHead(nil, s.token, pos, 1)
		for i := range writes {
			b = shard.AppendWrite(b, &writes[i])
		}
		w.stray(s.r, b)
	}
	if w.faulty(lateProposal) && w.chance(0.02) {
		w.count(lateProposal)
		s.lateTil = max(s.lateTil, w.now+w.between(0, 8*timing.Election()))
	}
	s.gatherBatches()
	if w.backup != nil {
		w.backup.submitted[s.r.group][batchID{s.token, pos}] = w.now
	}
	s.noteAlarms(pos, writes)
	s.postSubmitted(pos, writes)
	s.waiting = append(s.waiting, writes)
	if s.lateTil <= w.now && len(s.waiting) == 1 {
		s.propose()
		return
	}
	inc := n.inc
	w.after(s.lateTil-w.now, func() {
		n.do(inc, func() {
			s.proposeLate()
			n.drain(s.r)
		})
	})
}

// propose proposes the oldest waiting batch to the group. The group refuses it if the token is
// over; then the event Lost comes, or has come.
func (s *serving) propose() {
	writes := s.waiting[0]
	s.waiting = s.waiting[1:]
	_ = s.r.g.Commit(s.token, writes)
}

// respond sends a reply. Everything that it depends on must be durable by now.
func (s *serving) respond(u *running) {
	w := s.r.n.w
	w.trace("respond", s.r.rid, u.q.op, u.result.Number)
	if u.q.kind != opEcho {
		w.checkGate(s.r, s.token, u.pos, u.q.op)
	}
	u.spoken()
	if u.failed && u.synced {
		u.q.answer(answer{outcome: Open}) // the event failed after it had written something
		return
	}
	u.q.answer(answer{outcome: Ran, version: u.result, failed: u.failed, stored: u.stored})
}

func (s *serving) refuse(u *running, a *tenure.Action) {
	w := s.r.n.w
	w.trace("refuse", s.r.rid, u.q.op, uint64(a.Why)<<8|uint64(a.Outcome))
	if a.Outcome == actor.DidNotRun {
		u.q.answer(answer{outcome: DidNotRun, hint: s.r.leaderNode()})
		return
	}
	w.stats.Stale++
	u.q.answer(answer{outcome: Open})
}
