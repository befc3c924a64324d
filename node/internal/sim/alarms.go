package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// This file simulates the loop around the alarm machine, and the handler of an alarm. The handler
// writes the object's next version, and in the same batch removes the alarm or sets the next one.

// wall returns the node's time of day in milliseconds.
func (n *node) wall() int64 { return wallStart + n.clock().Milliseconds() }

const wallStart = 1_000_000

func alarmKey(object int) []byte {
	id := objectID(object)
	return shard.MetaKey(id.Class, id.Key, shard.MetaAlarm)
}

// wakeAlarms makes the alarm loop run again.
func (n *node) wakeAlarms() {
	if n.alarmsWoken || !n.up {
		return
	}
	n.alarmsWoken = true
	inc := n.inc
	n.w.after(0, func() { n.do(inc, n.runAlarms) })
}

func (n *node) runAlarms() {
	n.alarmsWoken = false
	for n.up {
		switch step := n.alarms.Next(n.wall()); step.Act {
		case alarm.Deliver:
			n.deliverAlarm(&step)
		case alarm.Scan:
			n.scanAlarms(&step)
		default:
			n.alarmSleeps++
			look, inc := n.alarmSleeps, n.inc
			if step.Until != 0 {
				d := time.Duration(
					float64(step.Until-n.wall()) * float64(time.Millisecond) / n.rate)
				n.w.after(d+time.Millisecond, func() {
					if n.inc == inc && n.alarmSleeps == look {
						n.wakeAlarms()
					}
				})
			}
			return
		}
	}
}

// deliverAlarm puts an alarm into its object's mailbox.
func (n *node) deliverAlarm(step *alarm.Step) {
	w, group := n.w, int(step.Shard)+1
	done := func(taken bool, stored int64) {
		result := alarm.Refused
		if taken {
			result = alarm.Settled
		}
		n.alarms.Done(step.Shard, step.Token, step.ID, result, stored, n.wall()+1, 0)
		n.wakeAlarms()
	}
	r := n.reps[group]
	if r == nil || r.own.serve == nil || r.own.serve.token != step.Token {
		done(false, 0)
		return
	}
	if step.ID.Class == workerClass {
		r.own.serve.deliverDue(*step)
		n.drain(r)
		return
	}
	object := int(step.ID.Key[0] - 'a')
	q := request{op: uint64(len(w.ops)) + 1, kind: opFire, group: group, object: object}
	w.ops = append(w.ops, Op{ID: q.op, Object: objectOf(group, object), Write: true, Call: w.now})
	w.kinds = append(w.kinds, opFire)
	if !w.quiet() && w.chance(0.1) {
		q.wait = time.Duration(w.rng.ExpFloat64() * float64(timing.Election()))
	}
	inc := n.inc
	q.answer = func(a answer) {
		if n.up && n.inc == inc {
			done(a.outcome == Ran && !a.failed, a.stored)
		}
	}
	w.trace("alarm", r.rid, q.op, uint64(step.At))
	s := r.own.serve
	s.do(s.t.Deliver(nil, &tenure.Event{Object: step.ID, Data: &running{s: s, q: q}, Free: true},
		&w.policy))
	n.drain(r)
}

// scanAlarms reads the next part of a shard's index.
func (n *node) scanAlarms(step *alarm.Step) {
	var keys []string
	if r := n.reps[int(step.Shard)+1]; r != nil {
		for k := range r.kv() {
			if shard.IsAlarmKey(k) && k >= string(step.From) {
				keys = append(keys, k)
			}
		}
	}
	slices.Sort(keys)
	var found []alarm.Entry
	for _, k := range keys {
		if e, ok := work.ParseEntry([]byte(k)); ok {
			found = append(found, e)
		}
	}
	n.alarms.Scanned(step.Shard, step.Token, found, nil)
}

// noteAlarms records the changes that a submitted batch makes to the alarm index.
func (s *serving) noteAlarms(pos uint64, writes []shard.Write) {
	for i := range writes {
		if e, ok := work.ParseEntry(writes[i].Key); ok {
			s.index = append(s.index, alarm.Change{Pos: pos, Gone: writes[i].Delete, Entry: e})
		}
	}
}

// indexApplied passes the index changes of the batches up to pos to the alarm machine.
func (s *serving) indexApplied(pos uint64) {
	n := 0
	for n < len(s.index) && s.index[n].Pos <= pos {
		n++
	}
	changes := s.index[:n]
	if n > 0 {
		s.index = s.index[n:]
		n := s.r.n
		n.alarms.Change(ring.ShardID(s.r.group-1), s.token, changes)
		n.wakeAlarms()
	}
}

// fireAlarm runs the handler if the alarm is due.
func (u *running) fireAlarm() {
	n := u.s.r.n
	w := n.w
	record, _ := u.read(alarmKey(u.q.object))
	due, ok := alarmDue(record)
	if !ok || due > n.wall() {
		w.stats.NotDue++
		u.stored = due
		u.end()
		return
	}
	w.fired[u.q.op] = due
	w.stats.Rang++
	prev := u.get()
	u.later(u.q.wait, func() {
		u.access(func() {
			id := objectID(u.q.object)
			switch p := w.rng.Float64(); {
			case p < 0.08 && w.now < w.calm:
				w.stats.Again++
				u.writes = append(u.writes, alarmAgain(id, record, n.wall()+1, w.rng.Float64())...)
				u.end()
				return
			case p < 0.25 && w.now < w.calm:
				u.writes = append(u.writes, alarm.NewRecord(n.wall()+w.alarmDelay()).Set(id,
					due)...)
			default:
				u.writes = append(u.writes, alarm.Remove(id, due)...)
			}
			if mutant.has(alarmFirst) {
				u.submitNow()
			}
			u.put(prev)
		})
	})
}

func (w *world) alarmDelay() int64 { return 1 + int64(w.rng.ExpFloat64()*2000) }

// alarmDue returns the due time in an alarm record. ok is false if the bytes are no record.
func alarmDue(record []byte) (due int64, ok bool) {
	r, ok := alarm.DecodeRecord(record)
	return r.Due, ok
}

// alarmAgain returns the writes after a handler that failed at now: they postpone the alarm or give
// it up.
func alarmAgain(id actor.ID, record []byte, now int64, jitter float64) []shard.Write {
	r, _ := alarm.DecodeRecord(record)
	next, ok := r.AfterFailure(now, true, jitter)
	if !ok {
		return alarm.Remove(id, r.Due)
	}
	return next.Set(id, r.Due)
}

// setAlarm adds an alarm to the writes of an event.
func (u *running) setAlarm() {
	n := u.s.r.n
	record, _ := u.read(alarmKey(u.q.object))
	old, _ := alarmDue(record)
	n.w.stats.AlarmsSet++
	u.writes = append(u.writes, alarm.NewRecord(n.wall()+n.w.alarmDelay()).Set(objectID(u.q.object),
		old)...)
}

// checkAlarms checks an accepted entry: an alarm is only removed together with the writes of its
// handler, and never before it is due (I11). Call it before the entry's writes are in the model's
// state.
func (w *world) checkAlarms(m *model, c *shard.Command) string {
	for object := range objects {
		key := alarmKey(object)
		old, had := m.state[string(key)]
		due, _ := alarmDue([]byte(old))
		for i := range c.Writes {
			if wr := &c.Writes[i]; !had || !wr.Delete || string(wr.Key) != string(key) {
				continue
			}
			handled := false
			for j := range c.Writes {
				o, v, ok := decodeVersion(c.Writes[j].Key, c.Writes[j].Value)
				rang, did := w.fired[v.Op]
				handled = handled || ok && o == object && did && rang == due
			}
			if !handled {
				return fmt.Sprintf(
					"the alarm of object %d, due at %d, is taken away without what its handler "+
						"wrote",
					object, due,
				)
			}
			if latest := wallStart + int64(
				float64(w.now.Milliseconds())*(1+timing.Drift)) + 1; due > latest {
				return fmt.Sprintf("the alarm of object %d, due at %d, was run at %d", object, due,
					latest)
			}
		}
	}
	return ""
}

// checkRung checks that no overdue alarm is left (I11).
func (w *world) checkRung() {
	slowest := w.overdue()
	for _, m := range w.models[1:] {
		for key, value := range m.state {
			if !strings.HasPrefix(key, string(alarmKey(0)[:1])) || strings.Contains(key,
				workerClass) {
				continue
			}
			if due, ok := alarmDue([]byte(value)); ok && due < slowest {
				w.fail(
					"I11 alarms", "group %d: an alarm due at %d is not run at %d", m.group, due,
					wallStart+w.now.Milliseconds(),
				)
				return
			}
		}
	}
}

// overdue returns the time of day before which all that was due must have run at the end of a run.
func (w *world) overdue() int64 {
	return wallStart + int64(float64((w.now-rungWithin).Milliseconds())*(1-timing.Drift))
}

// rungWithin is the time before the end of a run by which an alarm must run if it was due then. At
// that point all faults have ended and every shard serves.
const rungWithin = calmFor - serveWithin - time.Second
