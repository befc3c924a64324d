package alarm

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/ring"
	"github.com/ringfence/ringfence/store/shard"
)

// window holds a shard's nearest alarms under one token.
type window struct {
	shard  ring.ShardID
	token  shard.Token
	groups *groups

	// queues has one queue for each group that was seen. The first stays empty: it stands for the
	// groups that were not, and a new queue begins with its horizon.
	queues  []*queue
	entries map[actor.ID]*item // those of the queues, and those in delivery
	waiting int                // the sum of len(queue.waiting)
	paused  bool

	scanning []byte // where the scan that is under way begins; nil: none is
	scanAt   int64  // earliest time of the next scan
	again    int64  // when to scan from the start for alarms that were left out; 0: none were
}

// queue has a window's alarms of one group. Each has its own horizon. With one for all, a group's
// backlog would fill the window, and hide what falls due behind it.
type queue struct {
	group   *group
	waiting []*item // in the order of the index
	late    []*item // alarms to be delivered again, in the order of their due times
	// The queue has every alarm before the index key horizon, except those dropped by leaveOut. If
	// horizon is nil, it covers the whole index.
	horizon []byte
	missed  []byte // during a scan: the first key that trim removed
	served  uint64 // Schedule.deliveries at its last delivery
}

// item is the alarm of one object.
type item struct {
	Entry
	queue *queue
	due   int64 // At, or later if the alarm must be delivered again
	tries int   // deliveries in a row that failed

	running bool
	next    int64 // during a delivery: the time of an alarm that was set meanwhile; 0: none
	slowAt  int64 // when the delivery no longer counts as recent
}

func (w *window) queueOf(id actor.ID) *queue {
	name := nameGroup(id)
	for _, q := range w.queues[1:] {
		if q.group.groupName == name {
			return q
		}
	}
	q := &queue{group: w.groups.find(id), horizon: w.queues[0].horizon}
	w.queues = append(w.queues, q)
	return q
}

// set notes that the index now has an alarm of id at the time at.
func (w *window) set(at int64, id actor.ID) {
	e := w.entries[id]
	switch {
	case e != nil && e.running:
		e.next = at
		return
	case e != nil && e.At == at:
		return
	case e != nil:
		w.remove(e)
	}
	if q, entry := w.queueOf(id), (Entry{at, id}); w.scanning != nil || entry.isBefore(q.horizon) {
		w.insert(&item{Entry: entry, queue: q, due: at})
	}
}

// unset notes that the index no longer has an alarm of id at the time at.
func (w *window) unset(at int64, id actor.ID) {
	e := w.entries[id]
	switch {
	case e == nil:
	case e.running && e.next == at:
		e.next = 0
	case !e.running && e.At == at:
		w.remove(e)
	}
}

func (e *item) compareDue(f *item) int {
	return cmp.Or(cmp.Compare(e.due, f.due), e.compare(f.Entry))
}

func (w *window) insert(e *item) {
	e.running, e.next = false, 0
	list := &e.queue.late
	if e.due == e.At {
		list = &e.queue.waiting
		w.waiting++
	}
	i, _ := slices.BinarySearchFunc(*list, e, (*item).compareDue)
	*list = slices.Insert(*list, i, e)
	w.entries[e.ID] = e
}

// remove removes e from its queue.
func (w *window) remove(e *item) {
	list := &e.queue.late
	if e.due == e.At {
		list = &e.queue.waiting
		w.waiting--
	}
	i, _ := slices.BinarySearchFunc(*list, e, (*item).compareDue)
	*list = slices.Delete(*list, i, i+1)
	delete(w.entries, e.ID)
}

// trim removes the last alarms of the longest queues from a window that is too long. It moves the
// horizon before them, so that a later scan finds them. Otherwise they would never fire. Each queue
// keeps enough to be worth a scan.
func (w *window) trim(limit int) {
	for w.waiting > limit {
		q := slices.MaxFunc(w.queues, func(p, q *queue) int {
			return len(p.waiting) - len(q.waiting)
		})
		if len(q.waiting) <= max(limit/16, 1) {
			return
		}
		e := q.waiting[len(q.waiting)-1]
		w.remove(e)
		q.horizon = before(q.horizon, e.key())
		if w.scanning != nil {
			q.missed = before(q.missed, e.key())
		}
	}
}

// first returns the alarm that is due first, or nil.
func (q *queue) first() (e *item) {
	if len(q.waiting) > 0 {
		e = q.waiting[0]
	}
	if len(q.late) > 0 && (e == nil || q.late[0].due < e.due) {
		e = q.late[0]
	}
	return e
}

// leaveOut notes that an alarm was dropped from the window because it cannot be delivered now. The
// index is scanned again from its start at the time at, which finds the alarm.
func (w *window) leaveOut(at int64) {
	if w.again == 0 {
		w.again = at
	}
}

// postpone lets e wait until due. If there is no room for it, it is left out.
func (w *window) postpone(e *item, due int64, now int64, l Limits) {
	if len(e.queue.late) >= l.Window {
		w.leaveOut(now + l.Unknown)
		return
	}
	e.due = max(e.At, due)
	w.insert(e)
}

// planScan returns where w needs a scan now. If it needs none, at is when it may need one, or 0.
// A window that has run low reads ahead. A full one reads only what may be due.
func (w *window) planScan(now int64, low bool) (from []byte, at int64) {
	if w.scanning != nil {
		return nil, 0
	}
	if w.again != 0 && w.again <= now {
		w.again = 0
		for _, q := range w.queues {
			q.horizon, _ = shard.AlarmRange()
		}
	}
	for _, q := range w.queues {
		if low || len(q.waiting) == 0 || q.waiting[0].At > horizonTime(q.horizon) {
			from = before(from, q.horizon)
		}
	}
	if from == nil {
		return nil, w.again
	}
	at = w.scanAt
	if !low {
		at = max(at, horizonTime(from))
	}
	if at > now {
		return nil, sooner(at, w.again)
	}
	return from, 0
}

// isScanned reports whether the scan continues q without a gap.
func (w *window) isScanned(q *queue) bool {
	return q.horizon != nil && bytes.Compare(w.scanning, q.horizon) <= 0
}

// addScanned adds what the scan has found before the key next.
func (w *window) addScanned(found []Entry, next []byte) {
	for _, f := range found {
		// If the window has the alarm or has missed it, an applied batch may have set a newer time.
		if q := w.queueOf(f.ID); w.isScanned(q) && !f.isBefore(q.horizon) &&
			f.isBefore(q.missed) && w.entries[f.ID] == nil {
			w.insert(&item{Entry: f, queue: q, due: f.At})
		}
	}
	for _, q := range w.queues {
		if w.isScanned(q) && (next == nil || bytes.Compare(q.horizon, next) < 0) {
			q.horizon = before(next, q.missed)
		}
	}
}

func (w *window) endScan() {
	w.scanning = nil
	for _, q := range w.queues {
		q.missed = nil
	}
}

// horizonTime returns the time in a key of the index, or 0 for the start of the index.
func horizonTime(key []byte) int64 {
	if len(key) < 9 {
		return 0
	}
	return int64(binary.BigEndian.Uint64(key[1:]))
}

// before returns the lesser of two keys. nil is greater than all others.
func before(a, b []byte) []byte {
	if a == nil || b != nil && bytes.Compare(b, a) < 0 {
		return b
	}
	return a
}

// sooner returns the earlier of two times. 0 is later than all others.
func sooner(a, b int64) int64 {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}
