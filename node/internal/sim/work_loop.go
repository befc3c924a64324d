package sim

import (
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// This file plays the host's loops around post.Office, post.Receipts and work.Object.

// workshop is what an owner knows of a shard's workers.
type workshop struct {
	inc     int // of the process, which may end within any step
	office  *post.Office
	running map[actor.ID][]string        // names of schedules
	memory  map[*tenure.Activation]int64 // of constructed workers: the expiry that they know
	done    []fact                       // messages that the next batch of the office removes
}

func (s *serving) openWork() {
	if !s.r.n.w.cfg.Profile.Work {
		return
	}
	origin := post.Origin{Shard: ring.ShardID(s.r.group - 1)}
	s.work = &workshop{inc: s.r.n.inc, office: must(post.Open(origin, s.token, state(s.r.kv()))),
		running: map[actor.ID][]string{}, memory: map[*tenure.Activation]int64{}}
	if s.r.n.w.cfg.Profile.Large {
		s.tidyStages()
	}
	s.dispatch()
}

func (s *serving) postSubmitted(pos uint64, writes []shard.Write) {
	if s.work != nil {
		s.work.office.Submitted(writes, pos)
		s.dispatch()
	}
}

func (s *serving) postApplied(pos uint64) {
	if s.work != nil {
		s.work.office.Applied(pos)
		s.dispatch()
	}
}

func (s *serving) pausePost(paused bool) {
	if s.work != nil {
		s.work.office.Pause(paused)
		s.dispatch()
	}
}

// later runs fn after d, unless the tenure has ended.
func (s *serving) later(d time.Duration, fn func()) {
	n, inc := s.r.n, s.work.inc
	n.w.after(d, func() {
		n.do(inc, func() {
			if s.r.own.serve == s && !s.r.gone {
				fn()
				n.drain(s.r)
			}
		})
	})
}

// ask brings a request to a node that believes to own a shard, perhaps twice, perhaps never.
func (w *world) ask(group int, serve func(*serving)) {
	w.carry(func() {
		var owners []*serving
		for _, n := range w.nodes {
			if r := n.reps[group]; n.up && r != nil && r.own.serve != nil {
				owners = append(owners, r.own.serve)
			}
		}
		if len(owners) > 0 {
			s := owners[w.pick(len(owners))]
			s.later(0, func() { serve(s) })
		}
	})
}

func (s *serving) dispatch() {
	for d, ok := s.work.office.Next(); ok; d, ok = s.work.office.Next() {
		s.carry(d)
	}
}

// deliveryTries is how often a delivery is sent before it counts as failed.
const deliveryTries = 4

// carry delivers a message. Some copies arrive seconds after the delivery has ended.
func (s *serving) carry(d post.Delivery) {
	w, office := s.r.n.w, s.work.office
	var all []post.Envelope
	_, arg, err := d.Pack(state(s.r.kv()))
	if err == nil {
		all, err = post.Unpack(arg)
	}
	w.trace("delivery", s.r.rid, uint64(d.Token), d.Count)
	w.diary.tried(d.From, d.To, w.now)
	ended := false
	end := func(r *post.Report) {
		if ended {
			return
		}
		ended = true
		if r != nil {
			done, _ := office.Settle(&d, *r, s.r.n.wall()+1, w.rng.Float64())
			for _, e := range all[:done] {
				s.work.done = append(s.work.done, fact{kind: removed, id: number(e.Tag)})
			}
		} else {
			w.stats.Work[failedDeliveries]++
			office.Failed(&d, s.r.n.wall()+1, "failed", w.rng.Float64())
		}
		s.later(w.between(0, timing.Tick/2), s.savePost)
		s.dispatch()
	}
	var try func(left int)
	try = func(left int) {
		if ended || left == 0 {
			end(nil)
			return
		}
		w.ask(groupOf(d.To), func(to *serving) {
			to.deliverBundle(all, func(r *post.Report) {
				w.carry(func() { s.later(0, func() { end(r) }) })
			})
		})
		s.later(timing.Election(), func() { try(left - 1) })
	}
	if err != nil {
		s.later(0, func() { end(nil) })
		return
	}
	try(deliveryTries)
	if !w.quiet() && w.chance(0.1) {
		w.after(w.mostlyShort(time.Millisecond, 10*time.Second), func() {
			w.ask(groupOf(d.To), func(to *serving) {
				to.deliverBundle(all, func(*post.Report) {})
			})
		})
	}
}

func (s *serving) savePost() {
	if office := s.work.office; office.HasUnsaved() {
		ws := office.Unsaved()
		s.record(s.work.done...)
		s.work.done = nil
		office.Saved()
		s.t.Note(nil, nil)
		s.submit(s.t.Submitted(), ws)
	}
}

// receive is the body of a message. It calls next if the message has a receipt.
func (j *job) receive(next func()) {
	w, e := j.s.r.n.w, j.delivery
	book := post.Book{Getter: j, Key: post.ReceiptsKey(j.ev.Object, e.Origin), Spans: 2}
	if must(book.Has(e.Seq)) {
		next()
		w.stats.Work[repeatedDeliveries]++
		if mutant.has(receiptNotHeld) {
			j.skip(true)
		} else {
			j.end(true)
		}
		return
	}
	runs := false
	j.a.EachInProgress(func(ev *tenure.Event) {
		o := ev.Data.(*job)
		runs = runs || o != j && o.delivery != nil && o.delivery.Tag == e.Tag
	})
	if runs {
		j.skip(false)
		return
	}
	j.method(fact{kind: received, id: number(e.Tag)}, func(ok bool) {
		if !ok {
			j.end(false)
			return
		}
		j.last(receiptApart, func() {
			j.add(must(book.Add(e)))
			next()
			if e.ReplyTo != "" {
				j.send(e.Reply(e.From, j.s.work.office.Origin(), nil, nil))
			}
			j.end(true)
		})
	})
}

// deliverDue passes on what the scheduler has found to be due.
func (s *serving) deliverDue(step alarm.Step) {
	n := s.r.n
	id, part := work.Split(step.ID)
	done := func(ok bool, at int64) {
		result := alarm.Refused
		if ok {
			result = alarm.Settled
		}
		n.alarms.Done(step.Shard, step.Token, step.ID, result, at, n.wall()+1, 0)
		n.wakeAlarms()
	}
	switch ref, isRetry := post.RefOf(id, part); {
	case isRetry:
		s.work.office.Retry(ref, step.At)
		s.dispatch()
		done(true, 0)
	case part == work.PartExpiry:
		var later int64
		j := &job{expires: true, answer: func(ok bool) { done(ok, later) }, body: func(j *job) {
			later = must(j.work().Expiry())
			j.end(true)
		}}
		j.ev.Free = true
		s.deliverJob(id, j)
	default:
		s.runSchedule(id, step, done)
	}
}

// runSchedule does what the host's scheduleEvent does.
func (s *serving) runSchedule(id actor.ID, step alarm.Step, done func(ok bool, at int64)) {
	n, running := s.r.n, s.work.running
	var turn work.Turn
	told := false
	j := &job{answer: func(ok bool) {
		if run := turn.Run; run != nil {
			running[id] = slices.DeleteFunc(running[id],
				func(n string) bool { return n == run.Name })
		}
		if !told {
			done(ok, turn.Next)
			return
		}
		n.alarms.Change(step.Shard, step.Token,
			[]alarm.Change{{Entry: alarm.Entry{At: turn.Run.Next(), ID: step.ID}}})
		n.wakeAlarms()
	}}
	j.body = func(j *job) {
		if turn = must(j.work().Turn(n.wall(), running[id], interleaved(id))); turn.Run == nil {
			j.add(turn.Writes)
			j.end(true)
			return
		}
		run := turn.Run
		running[id] = append(running[id], run.Name)
		if told = interleaved(id); told {
			done(true, turn.Next)
		}
		j.method(fact{kind: ran, id: run.Nonce, name: run.Name, at: run.For, now: n.wall()},
			func(ok bool) {
				j.last(scheduleApart, func() {
					ws, _, err := j.work().Ran(run, work.End{Retry: !ok, Now: n.wall() + 1})
					j.add(must(ws, err))
					j.end(true)
				})
			})
	}
	j.ev.Free = true
	s.deliverJob(id, j)
}

// serveFind answers with the values of all entries in the shard's index.
func (s *serving) serveFind(answer func(values []uint64)) {
	if ok, _ := s.r.valid(s.token); !ok {
		return
	}
	var values []uint64
	prefix := shard.IndexPrefix(workerClass, workerIndex)
	_ = state(s.r.kv()).Scan(prefix, shard.PrefixEnd(prefix), false, func(_, v []byte) bool {
		values = append(values, number(string(v)))
		return true
	})
	s.do(s.t.AwaitRead(nil, s.r.n.w.clock, func(why tenure.Why) {
		if why == 0 {
			answer(values)
		}
	}))
}
