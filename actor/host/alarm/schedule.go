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

// Schedule decides which alarm fires next. It is deterministic. It is not safe for concurrent use.
//
// For each shard it keeps a window of the index of alarms: the nearest ones, up to a horizon.
// Applied batches tell it what was set and deleted. When a window runs low, a scan of the index
// reads what lies beyond the horizon. An alarm that is in the window but no longer in the index
// does no harm, because a delivery reads the object's record first. An alarm before the horizon
// that is missing in the window would never fire.
//
// Shards take turns. At most Limits.Recent alarms are delivered at once. A delivery that takes
// longer than Limits.Slow no longer counts against that: otherwise a few slow handlers would hold
// up all alarms. Limits.Running bounds all deliveries, slow ones too.
type Schedule struct {
	limits  Limits
	byShard map[ring.ShardID]*window
	windows []*window // the same windows; the shard whose turn it is comes first
	recent  []*item   // deliveries that count against Limits.Recent, oldest first
	running int       // all deliveries in progress
}

// Limits bound what a Schedule keeps and delivers. Times are in milliseconds.
type Limits struct {
	Window  int   // alarms per shard in window.waiting, and as many in window.late
	Low     int   // with fewer in window.waiting, the index is scanned
	Recent  int   // deliveries at once, without the slow ones
	Running int   // deliveries at once, with the slow ones
	Slow    int64 // a delivery that takes longer is slow
	Unknown int64 // time until alarms of unknown classes are tried again
	Rescan  int64 // time until a failed scan is tried again
}

const maxRunning = 4096

// DefaultLimits are the limits of a node.
var DefaultLimits = Limits{Window: 1024, Low: 256, Recent: 64, Running: maxRunning,
	Slow: 1000, Unknown: 60_000, Rescan: 1000}

// window holds a shard's nearest alarms under one token.
type window struct {
	shard ring.ShardID
	token shard.Token

	waiting []*item            // in the order of the index
	late    []*item            // alarms to be delivered again, in the order of their due times
	entries map[actor.ID]*item // all of the above, and those in delivery
	// The window has every alarm before the index key horizon, except those dropped by leaveOut. If
	// horizon is nil, the window covers the whole index.
	horizon []byte
	paused  bool

	scanning bool
	missed   []byte // during a scan: the first key that trim removed
	scanAt   int64  // earliest time of the next scan
	again    int64  // when to scan from the start for alarms that were left out; 0: none were
}

// item is the alarm of one object.
type item struct {
	Entry
	due   int64 // At, or later if the alarm must be delivered again
	tries int   // deliveries in a row that failed

	running bool
	next    int64 // during a delivery: the time of an alarm that was set meanwhile; 0: none
	since   int64 // start of the delivery
}

// maxTries bounds the delay after failed deliveries, to 64 s.
const maxTries = 5

// Result says how a delivery ended.
type Result uint8

const (
	Settled     Result = iota + 1 // an applied batch says what comes next, or there is no alarm
	Failed                        // try again, a little later each time
	Refused                       // the mailbox did not accept the event: try again soon
	Unknown                       // this node does not know the class
	Quarantined                   // the object must not run before the time passed to Done
)

// Act says what the caller must do now.
type Act uint8

const (
	Wait    Act = iota + 1 // wait until Step.Until, or until the next call of a method if that is 0
	Deliver                // deliver the alarm of Step.ID, set for Step.At; then call Done
	Scan                   // scan the index from Step.From; then call Scanned or ScanFailed
)

// Step is what Next returns.
type Step struct {
	Act   Act
	Shard ring.ShardID
	Token shard.Token
	ID    actor.ID
	At    int64
	From  []byte
	Limit int
	Until int64
}

// Entry is one entry of the index.
type Entry struct {
	At int64
	ID actor.ID
}

func (i Entry) key() []byte { return shard.AlarmKey(i.At, i.ID.Class, i.ID.Key) }

// compare orders entries as their keys are ordered.
func (i Entry) compare(j Entry) int {
	return cmp.Or(cmp.Compare(i.At, j.At), cmp.Compare(i.ID.Class, j.ID.Class),
		cmp.Compare(i.ID.Key, j.ID.Key))
}

// NewSchedule returns a Schedule without shards.
func NewSchedule(l Limits) *Schedule {
	return &Schedule{limits: l, byShard: map[ring.ShardID]*window{}}
}

func (a *Schedule) find(s ring.ShardID, t shard.Token) *window {
	if w := a.byShard[s]; w != nil && w.token == t {
		return w
	}
	return nil
}

// Open adds a shard under a new token. The Schedule knows nothing of its alarms yet.
func (a *Schedule) Open(s ring.ShardID, t shard.Token, paused bool) {
	if w := a.byShard[s]; w != nil {
		a.Close(s, w.token)
	}
	start, _ := shard.AlarmRange()
	w := &window{shard: s, token: t, paused: paused, entries: map[actor.ID]*item{}, horizon: start}
	a.byShard[s] = w
	a.windows = append(a.windows, w)
}

// Close removes a shard. Do not call Done for its deliveries in progress.
func (a *Schedule) Close(s ring.ShardID, t shard.Token) {
	w := a.find(s, t)
	if w == nil {
		return
	}
	delete(a.byShard, s)
	a.windows = without(a.windows, w)
	for _, e := range w.entries {
		if e.running {
			a.ended(e)
		}
	}
}

// Pause stops or continues the deliveries of a shard.
func (a *Schedule) Pause(s ring.ShardID, t shard.Token, paused bool) {
	if w := a.find(s, t); w != nil {
		w.paused = paused
	}
}

// Rescan has a shard's index read again from its start, for the entries that were passed over.
func (a *Schedule) Rescan(s ring.ShardID, t shard.Token) {
	if w := a.find(s, t); w != nil {
		w.again = 1
	}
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
	if w.horizon == nil || w.scanning || bytes.Compare(Entry{at, id}.key(), w.horizon) < 0 {
		w.insert(&item{Entry: Entry{at, id}, due: at})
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

// queue returns the queue in which e waits, and its order.
func (w *window) queue(e *item) (*[]*item, func(e, f *item) int) {
	if e.due == e.At {
		return &w.waiting, func(e, f *item) int { return e.Entry.compare(f.Entry) }
	}
	return &w.late, func(e, f *item) int {
		return cmp.Or(cmp.Compare(e.due, f.due), e.Entry.compare(f.Entry))
	}
}

func (w *window) insert(e *item) {
	e.running, e.next = false, 0
	q, order := w.queue(e)
	i, _ := slices.BinarySearchFunc(*q, e, order)
	*q = slices.Insert(*q, i, e)
	w.entries[e.ID] = e
}

// remove removes e from its queue.
func (w *window) remove(e *item) {
	q, order := w.queue(e)
	if i, ok := slices.BinarySearchFunc(*q, e, order); ok {
		*q = slices.Delete(*q, i, i+1)
	}
	delete(w.entries, e.ID)
}

// trim removes the last alarms of a window that is too long. It moves the horizon before them, so
// that a later scan finds them. Otherwise they would never fire.
func (w *window) trim(limit int) {
	for len(w.waiting) > limit {
		e := w.waiting[len(w.waiting)-1]
		w.remove(e)
		w.horizon = before(w.horizon, e.key())
		if w.scanning {
			w.missed = before(w.missed, e.key())
		}
	}
}

// first returns the alarm that is due first, or nil.
func (w *window) first() (e *item) {
	if len(w.waiting) > 0 {
		e = w.waiting[0]
	}
	if len(w.late) > 0 && (e == nil || w.late[0].due < e.due) {
		e = w.late[0]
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
	if len(w.late) >= l.Window {
		w.leaveOut(now + l.Unknown)
		return
	}
	e.due = max(e.At, due)
	w.insert(e)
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

// Change notes how applied batches changed the index.
func (a *Schedule) Change(s ring.ShardID, t shard.Token, changes []Change) {
	w := a.find(s, t)
	if w == nil {
		return
	}
	for i := range changes {
		if c := &changes[i]; c.Gone {
			w.unset(c.At, c.ID)
		} else {
			w.set(c.At, c.ID)
		}
		w.trim(a.limits.Window)
	}
}

// Change is one change of the index.
type Change struct {
	Pos  uint64 // the batch that made it
	Gone bool
	Entry
}

// Scanned reports what a scan found, from its start up to next. If next is nil, the scan reached
// the end of the index.
func (a *Schedule) Scanned(s ring.ShardID, t shard.Token, found []Entry, next []byte) {
	w := a.find(s, t)
	if w == nil {
		return
	}
	for _, f := range found {
		if w.entries[f.ID] == nil { // otherwise an applied batch has set a newer time
			w.insert(&item{Entry: f, due: f.At})
		}
	}
	w.horizon = before(next, w.missed)
	w.scanning, w.missed = false, nil
	w.trim(a.limits.Window)
}

// ScanFailed reports that a scan failed.
func (a *Schedule) ScanFailed(s ring.ShardID, t shard.Token, now int64) {
	if w := a.find(s, t); w != nil {
		w.horizon = before(w.horizon, w.missed)
		w.scanning, w.missed, w.scanAt = false, nil, now+a.limits.Rescan
	}
}

// Resume ends the wait of an alarm whose object has left its quarantine early.
func (a *Schedule) Resume(s ring.ShardID, t shard.Token, id actor.ID) {
	w := a.find(s, t)
	if w == nil {
		return
	}
	if e := w.entries[id]; e != nil && !e.running {
		w.remove(e)
		w.set(e.At, id)
	}
}

// Done reports that a delivery has ended. stored is 0, or the time of the alarm in the object's
// record if the delivery found a different time than it expected. With Quarantined it is the end of
// the quarantine.
func (a *Schedule) Done(s ring.ShardID, t shard.Token, id actor.ID, v Result, stored, now int64,
	jitter float64) {
	w := a.find(s, t)
	if w == nil {
		return
	}
	e := w.entries[id]
	if e == nil || !e.running {
		return
	}
	a.ended(e)
	delete(w.entries, id)
	switch {
	case e.next != 0:
		w.set(e.next, id)
	case v == Failed:
		e.tries++
		w.postpone(e, now+delay(min(e.tries-1, maxTries), jitter), now, a.limits)
	case v == Refused:
		w.postpone(e, now+firstDelay/20, now, a.limits)
	case v == Quarantined:
		w.postpone(e, stored, now, a.limits)
	case v == Unknown:
		w.leaveOut(now + a.limits.Unknown)
	case stored != 0:
		w.set(stored, id)
	}
	w.trim(a.limits.Window)
}

func (a *Schedule) ended(e *item) {
	e.running = false
	a.running--
	a.recent = without(a.recent, e)
}

// without removes x from s, if it is there.
func without[T any](s []*T, x *T) []*T {
	if i := slices.Index(s, x); i >= 0 {
		return slices.Delete(s, i, i+1)
	}
	return s
}

// Next returns what to do now. The step is valid until the next call of another method, or until
// its time.
func (a *Schedule) Next(now int64) Step {
	until := int64(0)
	sooner := func(t int64) {
		if until == 0 || t < until {
			until = t
		}
	}
	for len(a.recent) > 0 && a.recent[0].since+a.limits.Slow <= now {
		a.recent = slices.Delete(a.recent, 0, 1)
	}
	room := len(a.recent) < a.limits.Recent && a.running < a.limits.Running
	for _, w := range a.windows {
		if w.paused {
			continue
		}
		if step, at := w.scan(now, a.limits); step.Act != 0 {
			return step
		} else if at != 0 {
			sooner(at)
		}
		switch e := w.first(); {
		case e == nil:
		case e.due > now:
			sooner(e.due)
		case room:
			a.deliver(w, e, now)
			return Step{Act: Deliver, Shard: w.shard, Token: w.token, ID: e.ID, At: e.At}
		case len(a.recent) > 0 && a.running < a.limits.Running:
			sooner(a.recent[0].since + a.limits.Slow)
		}
	}
	return Step{Act: Wait, Until: until}
}

// scan returns the scan that w needs now. If it needs none, at is when it may need one, or 0.
func (w *window) scan(now int64, l Limits) (_ Step, at int64) {
	if w.scanning {
		return Step{}, 0
	}
	if w.again != 0 && w.again <= now {
		w.again = 0
		w.horizon, _ = shard.AlarmRange()
	}
	switch {
	case w.horizon == nil || len(w.waiting) >= l.Low && w.waiting[0].At <= horizonTime(w.horizon):
		return Step{}, w.again
	case w.scanAt > now:
		return Step{}, w.scanAt
	}
	w.scanning = true
	return Step{Act: Scan, Shard: w.shard, Token: w.token, From: w.horizon, Limit: l.Window}, 0
}

// deliver begins the delivery of e and moves its shard to the end of the order.
func (a *Schedule) deliver(w *window, e *item, now int64) {
	w.remove(e)
	w.entries[e.ID] = e
	e.running, e.next, e.since = true, 0, now
	a.recent = append(a.recent, e)
	a.running++
	a.windows = append(without(a.windows, w), w)
}

// Pending returns how many alarms wait in the windows.
func (a *Schedule) Pending() (n int) {
	for _, w := range a.windows {
		n += len(w.waiting) + len(w.late)
	}
	return n
}

// PendingIf is Pending for the entries whose names match.
func (a *Schedule) PendingIf(match func(actor.ID) bool) (n int) {
	for _, w := range a.windows {
		for _, queue := range [...][]*item{w.waiting, w.late} {
			for _, e := range queue {
				if match(e.ID) {
					n++
				}
			}
		}
	}
	return n
}
