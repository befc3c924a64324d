package host

import (
	"maps"
	"math/rand/v2"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/alarm"
	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/actor/host/tenure"
	"github.com/ringfence/ringfence/actor/host/work"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// alarmLook bounds how long the loop sleeps while alarms wait, because the wall clock may jump
// meanwhile.
const alarmLook = time.Minute

// classLook is how often the loop asks whether a deployment has brought a class that alarms wait
// for.
const classLook = 1000 // milliseconds

// alarmLoop drives the alarm schedule: it delivers alarms, scans indexes, and sleeps. It ends with
// the host.
func (h *Host) alarmLoop() {
	defer close(h.alarmsDone)
	go h.reviewer.loop()
	defer func() { <-h.reviewer.done }()
	if !h.awaitWork() {
		return
	}
	h.beginPost()

	timer := time.NewTimer(alarmLook)
	timer.Stop()
	warned := map[string]bool{} // unknown classes that were logged
	var nextLook int64
	for {
		h.reviewer.watchClock(time.Now())
		now := nowMilli() // before the check, or the clock could jump in between
		if h.opts.hasUnsafeClock() || h.opts.WorkWaits != nil && h.opts.WorkWaits() {
			select {
			case <-h.stop:
				return
			case <-time.After(clockLook):
				continue
			}
		}
		awaitsClass := len(warned) > 0 && h.family != nil
		if awaitsClass && (now >= nextLook || now < nextLook-classLook) {
			h.retryDeployed(warned, now)
			nextLook = now + classLook
		}

		h.alarmMu.Lock()
		step := h.alarms.Next(now)
		h.alarmMu.Unlock()
		if awaitsClass && (step.Until == 0 || step.Until > nextLook) {
			step.Until = nextLook
		}
		switch step.Act {
		case alarm.Deliver:
			h.deliverAlarm(&step, warned)
		case alarm.Scan:
			h.scanAlarms(&step)
		}
		if !h.alarmSleep(&step, timer) {
			return
		}
	}
}

// retryDeployed removes the classes that are no longer unknown, and lets their alarms run. Objects
// are imported before their Worker is deployed, and would otherwise wait for a minute.
func (h *Host) retryDeployed(unknown map[string]bool, now int64) {
	count := len(unknown)
	maps.DeleteFunc(unknown, func(class string, _ bool) bool { return h.class(class) == h.family })
	if len(unknown) < count {
		h.withAlarms(func(a *alarm.Schedule) { a.RetryUnknown(now) })
	}
}

// alarmSleep waits until there may be something to do after step. It returns false when the host
// has stopped.
func (h *Host) alarmSleep(step *alarm.Step, timer *time.Timer) bool {
	if step.Act != alarm.Wait {
		select {
		case <-h.stop:
			return false
		default:
			return true
		}
	}
	var due <-chan time.Time
	if step.Until != 0 {
		timer.Reset(min(time.Until(time.UnixMilli(step.Until)), alarmLook))
		due = timer.C
	}
	select {
	case <-h.stop:
		return false
	case <-h.alarmKick:
		timer.Stop()
	case <-due:
	}
	return true
}

// withAlarms calls fn with the schedule of alarms, and wakes the loop.
func (h *Host) withAlarms(fn func(a *alarm.Schedule)) {
	h.alarmMu.Lock()
	fn(h.alarms)
	h.alarmMu.Unlock()
	select {
	case h.alarmKick <- struct{}{}:
	default:
	}
}

// deliverAlarm passes on a due entry.
func (h *Host) deliverAlarm(step *alarm.Step, warned map[string]bool) {
	sh := h.shard(step.Shard, step.Token)
	if sh == nil {
		h.alarmDone(step.Shard, step.Token, step.ID, alarm.Refused, 0)
		return
	}
	id, part := work.Split(step.ID)
	cl, due := h.class(id.Class), dueEvent{s: sh, slot: step.ID}
	switch ref, isRetry := post.RefOf(id, part); {
	case isRetry:
		sh.retryMessage(ref, step.At)
		due.done(alarm.Settled, 0)
	case part == shard.PartHashes: // it runs no code, so no hold concerns it
		go due.sweepHashes(id, step.At)
	// Receipts wait for the whole shard, because their senders may be of any class.
	case sh.work.holds.isHeld(id), part == shard.PartReceipts && sh.work.holds.isHeld(actor.ID{}):
		due.done(alarm.Settled, 0) // the end of the hold brings the entry back
	case part == work.PartExpiry:
		sh.expire(id, due)
	case part == shard.PartReceipts:
		due.sweepReceipts(id, step.At)
	case cl != nil && part == "":
		al := &alarmEvent{call: Call{Object: id, Method: "Alarm"}}
		sh.deliverOwn(cl, al, &al.call)
	case cl != nil && part == work.PartSchedules:
		e := &scheduleEvent{dueEvent: due, call: Call{Object: id}}
		sh.deliverOwn(cl, e, &e.call)
	default:
		if !warned[id.Class] && len(warned) < maxWarned {
			warned[id.Class] = true
			text, effect := "an alarm is due", "the alarm is kept and retried"
			if part != "" {
				text, effect = "a schedule is due", "the schedule is kept and retried"
			}
			h.log.Warn(text+" for a class that this node does not know", "effect", effect,
				"class", id.Class, "object", id)
		}
		if cl == nil {
			sh.noteUnserved(alarm.Entry{At: step.At, ID: step.ID})
		}
		due.done(alarm.Unknown, 0)
	}
}

// deliverOwn puts an event of the host's own into the mailbox of its object, whatever its limits.
func (s *ownedShard) deliverOwn(cl *class, k kind, c *Call) {
	r := &run{class: cl, s: s, kind: k, call: c}
	r.Event = tenure.Event{Object: c.Object, Free: true, Data: r}
	if a, next := s.deliver(r); next != nil {
		s.h.spawn(a, next)
	}
}

// noteAwait tells the scheduler that r waits for another system, if it has delivered r. A call to
// an object is no such wait: it is work for the cluster, and thousands would fill mailboxes.
func (r *run) noteAwait() {
	slot := r.Object
	switch e := r.kind.(type) {
	case *alarmEvent:
	case *scheduleEvent:
		slot = e.slot
		if e.told.Load() {
			return
		}
	default:
		return
	}
	r.s.h.withAlarms(func(a *alarm.Schedule) {
		a.Awaits(r.s.lease.Shard(), r.s.lease.Token(), slot, nowMilli())
	})
}

const maxWarned = 1000

func (h *Host) alarmDone(s ring.ShardID, t shard.Token, id actor.ID, v alarm.Result, stored int64) {
	h.withAlarms(func(a *alarm.Schedule) {
		a.Done(s, t, id, v, stored, afterMilli(), rand.Float64())
	})
}

// scanAlarms reads the next part of a shard's index.
func (h *Host) scanAlarms(step *alarm.Step) {
	var found []alarm.Entry
	var next []byte
	sh := h.shard(step.Shard, step.Token)
	if sh == nil {
		h.withAlarms(func(a *alarm.Schedule) { a.ScanFailed(step.Shard, step.Token, nowMilli()) })
		return
	}
	// Under a new token this is the first scan. The messages of earlier owners must leave even if
	// no event comes.
	err := sh.loadWork()
	if err == nil {
		found, next, err = sh.readDue(step)
	}
	if err != nil {
		if !leaseEnded(err) {
			h.logFailedRead("cannot read the alarm index; retrying",
				"shard", step.Shard, "error", err)
		}
		h.withAlarms(func(a *alarm.Schedule) { a.ScanFailed(step.Shard, step.Token, nowMilli()) })
		return
	}
	h.withAlarms(func(a *alarm.Schedule) { a.Scanned(step.Shard, step.Token, found, next) })
	if !sh.work.reviewed.Swap(true) && len(found) > 0 {
		h.reviewer.addShard(sh)
	}
}

func (s *ownedShard) readDue(step *alarm.Step) (found []alarm.Entry, next []byte, _ error) {
	_, end := shard.AlarmRange()
	err := s.lease.Scan(step.From, end, false, func(key, _ []byte) bool {
		if len(found) == step.Limit {
			next = append([]byte(nil), key...)
			return false
		}
		if e, ok := work.ParseEntry(key); ok {
			found = append(found, e)
		} else {
			s.h.log.Error("the alarm index has a malformed key", "shard", step.Shard, "key", key)
		}
		return true
	})
	return found, next, err
}

// noteShared notes what a batch does to the shard's own records: the versions of classes,
// unfinished imports, closed objects, and the index of alarms. The schedule learns of the index
// when the batch is applied. pos is the batch, just submitted. Call it with the lock held.
func (s *ownedShard) noteShared(writes []shard.Write, pos uint64) {
	for i := range writes {
		if !shard.IsShared(writes[i].Key) {
			continue
		}
		e, ok := work.ParseEntry(writes[i].Key)
		if !ok {
			s.versions.note(&writes[i])
			s.unfinished.note(&writes[i])
			s.closed.note(&writes[i])
			s.work.using.note(&writes[i])
			s.work.holds.note(s, &writes[i])
			continue
		}
		s.index.Push(alarm.Change{Pos: pos, Gone: writes[i].Delete, Entry: e})
		if writes[i].Delete && e.At == alarm.HeldDue { // a review leaves held work alone
			s.h.reviewer.retryShard(s)
		}
		if al := s.firing[e.ID]; al != nil && al.begun {
			al.replaced = true
		}
	}
}

// indexApplied tells the schedule how batches up to pos changed the index. Call it with the lock
// held, and before replies to those batches leave.
func (s *ownedShard) indexApplied(pos uint64) {
	var changes []alarm.Change
	for s.index.Len() > 0 && s.index.Front().Pos <= pos {
		if c := s.index.Pop(); c.At == shard.FailedDue {
			s.work.failedAlarms.changes.Add(1)
		} else {
			changes = append(changes, c)
		}
	}
	if changes != nil {
		s.h.withAlarms(func(a *alarm.Schedule) {
			a.Change(s.lease.Shard(), s.lease.Token(), changes)
		})
	}
}

// openAlarms adds a shard that was opened to the schedule. The token may have been lost since.
func (h *Host) openAlarms(sh *ownedShard) {
	sh.mu.Lock()
	paused := sh.drained.Paused
	h.withAlarms(func(a *alarm.Schedule) { a.Open(sh.lease.Shard(), sh.lease.Token(), paused) })
	over := sh.over.Load()
	sh.mu.Unlock()
	if over {
		sh.closeAlarms()
	}
}

func (s *ownedShard) pauseAlarms(paused bool) {
	s.h.withAlarms(func(a *alarm.Schedule) { a.Pause(s.lease.Shard(), s.lease.Token(), paused) })
}

func (s *ownedShard) closeAlarms() {
	s.h.withAlarms(func(a *alarm.Schedule) { a.Close(s.lease.Shard(), s.lease.Token()) })
}

// nowMilli is the time in full milliseconds, rounded down. So an alarm that is due by it is never
// early. afterMilli rounds up.
func nowMilli() int64 { return time.Now().UnixMilli() }

func afterMilli() int64 { return time.Now().Add(time.Millisecond - 1).UnixMilli() }

// awaitWork waits for Options.WorkBegins, and returns false if the host stops first.
func (h *Host) awaitWork() bool {
	if h.opts.WorkBegins == nil {
		return true
	}
	select {
	case <-h.opts.WorkBegins:
		return true
	case <-h.stop:
		return false
	}
}
