package alarm

import (
	"bytes"
	"cmp"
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
// The entries of one class and kind are a group. Groups take turns, and within a group the shards
// do. A group has at most Limits.Recent deliveries at once, so that calls go on during a storm. One
// that takes longer than Limits.Slow, or awaits another system, no longer counts against that.
// Limits.Running bounds these too. turns.HasRoom bounds all groups together, and leaves room for
// each, however the handlers of the others wait.
type Schedule struct {
	limits      Limits
	byShard     map[ring.ShardID]*window
	windows     []*window // the same windows; the shard whose turn it is for a scan comes first
	groups      groups
	recent      []*item // deliveries that count against Limits.Recent
	running     int     // all deliveries in progress
	overlapping int     // see BeginOverlap
	deliveries  uint64  // that have begun
	nextScan    uint64  // at so many deliveries, any scan goes first
}

// Limits bound what a Schedule keeps and delivers. Times are in milliseconds.
type Limits struct {
	Window  int   // alarms per shard that wait for their time, and as many in each queue.late
	Low     int   // if fewer wait, the index is scanned
	Recent  int   // deliveries of a group at once, without the slow ones
	Running int   // deliveries of a group at once, with the slow ones
	Slow    int64 // a delivery that takes longer is slow
	Unknown int64 // time until alarms of unknown classes are tried again
	Rescan  int64 // time until a failed scan is tried again

	Awaiting int64 // a delivery is slow so long after Schedule.Awaits
}

const (
	maxRecent  = 64
	maxRunning = 4096
)

// DefaultLimits are the limits of a node.
var DefaultLimits = Limits{Window: 1024, Low: 256, Recent: maxRecent, Running: maxRunning,
	Slow: 1000, Unknown: 60_000, Rescan: 1000, Awaiting: 20}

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

// isBefore reports whether i stands before a key of the index. nil is its end.
func (i Entry) isBefore(key []byte) bool { return key == nil || bytes.Compare(i.key(), key) < 0 }

// compare orders entries as their keys are ordered.
func (i Entry) compare(j Entry) int {
	return cmp.Or(cmp.Compare(i.At, j.At), cmp.Compare(i.ID.Class, j.ID.Class),
		cmp.Compare(i.ID.Key, j.ID.Key))
}

// NewSchedule returns a Schedule without shards.
func NewSchedule(l Limits) *Schedule {
	return &Schedule{limits: l, byShard: map[ring.ShardID]*window{},
		groups: groups{byName: map[groupName]*group{}}}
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
	w := &window{shard: s, token: t, paused: paused, entries: map[actor.ID]*item{},
		groups: &a.groups, queues: []*queue{{horizon: start}}}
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
	w.addScanned(found, next)
	w.endScan()
	w.trim(a.limits.Window)
}

// ScanFailed reports that a scan failed.
func (a *Schedule) ScanFailed(s ring.ShardID, t shard.Token, now int64) {
	if w := a.find(s, t); w != nil {
		w.endScan()
		w.scanAt = now + a.limits.Rescan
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

// RetryUnknown looks again for the alarms that were left out, because a class has become known.
func (a *Schedule) RetryUnknown(now int64) {
	for _, w := range a.windows {
		w.again = min(w.again, now)
	}
}

func (a *Schedule) ended(e *item) {
	e.running = false
	a.running--
	e.queue.group.running--
	if i := slices.Index(a.recent, e); i >= 0 {
		a.recent = slices.Delete(a.recent, i, i+1)
		e.queue.group.recent--
	}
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
	for _, g := range a.groups.all {
		g.from = nil
	}
	var until int64
	var scanned *window
	var scanFrom []byte
	for _, w := range a.windows {
		if w.paused {
			continue
		}
		from, at := w.planScan(now, w.waiting < a.limits.Low)
		until = sooner(until, at)
		if from != nil && scanned == nil {
			scanned, scanFrom = w, from
		}
		for _, q := range w.queues[1:] {
			if e := q.first(); e != nil && e.due > now {
				until = sooner(until, e.due)
			} else if e != nil {
				q.group.noteDue(w, e)
			}
		}
	}
	// The search behind a backlog may take many scans, so it takes turns with deliveries.
	if scanned == nil || scanned.waiting >= a.limits.Low && a.deliveries < a.nextScan {
		g, at := a.pickGroup(now)
		until = sooner(until, at)
		if g != nil {
			return a.deliver(g.from, g.next, now)
		}
	}
	if w := scanned; w != nil {
		w.scanning, a.nextScan = scanFrom, a.deliveries+uint64(a.limits.Recent)
		a.windows = append(without(a.windows, w), w)
		return Step{Act: Scan, Shard: w.shard, Token: w.token, From: scanFrom,
			Limit: a.limits.Window}
	}
	return Step{Act: Wait, Until: until}
}

// deliver begins the delivery of e.
func (a *Schedule) deliver(w *window, e *item, now int64) Step {
	w.remove(e)
	w.entries[e.ID] = e
	e.running, e.next, e.slowAt = true, 0, now+a.limits.Slow
	a.recent = append(a.recent, e)
	a.running++
	e.queue.group.recent++
	e.queue.group.running++
	a.deliveries++
	e.queue.served = a.deliveries
	return Step{Act: Deliver, Shard: w.shard, Token: w.token, ID: e.ID, At: e.At}
}

// Pending returns how many alarms wait in the windows.
func (a *Schedule) Pending() int { return a.PendingIf(func(actor.ID) bool { return true }) }

// PendingIf is Pending for the entries whose names match.
func (a *Schedule) PendingIf(match func(actor.ID) bool) (n int) {
	a.eachPending(func(e *item) {
		if match(e.ID) {
			n++
		}
	})
	return n
}

func (a *Schedule) eachPending(fn func(*item)) {
	for _, w := range a.windows {
		for _, q := range w.queues {
			for _, list := range [...][]*item{q.waiting, q.late} {
				for _, e := range list {
					fn(e)
				}
			}
		}
	}
}

// HasHandled reports whether an entry was delivered after a time, or postponed beyond it, and has
// not failed.
func (a *Schedule) HasHandled(s ring.ShardID, t shard.Token, id actor.ID, since int64) bool {
	w := a.find(s, t)
	if w == nil {
		return false
	}

	e := w.entries[id]
	return e != nil && e.tries == 0 && max(e.due, e.slowAt) > since
}
