package claim

import (
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor/host/limit"
)

const (
	// Poll is the time between two calls of Judge for a waiting event.
	Poll = 50 * time.Millisecond
	// cleanupTime is how long a tight disk gets to free the garbage that an event has left.
	cleanupTime = 10 * time.Second
	// noticeTime is how long a shard may take to notice that a shortage has ended.
	noticeTime = 2 * time.Second
	// maxWait after its first wait, an event is judged as if it were alone.
	maxWait = 5 * time.Minute

	// roomyFactor times their size must be free for events to store side by side. Each is written
	// twice, to the log and to the state, and other owners write to the same disk.
	roomyFactor = 8
)

type phase uint8

const (
	absent  phase = iota
	writing       // its code fills the temporary file
	waiting       // for its turn, or for room
	storing       // its parts, or their fold
)

// Claim is what one large event asks of the disks. The zero value is in no Queue.
type Claim struct {
	phase    phase
	bytes    uint64        // of its writes
	stored   uint64        // bytes of its parts and their fold so far
	fits     bool          // the last Room.Fits
	since    time.Duration // the start of its first wait
	patience time.Duration // until then, room may return by itself
}

// NoteStored counts a batch of the event.
func (c *Claim) NoteStored(bytes uint64) { c.stored += bytes }

// Rest returns the bytes that the event has yet to store. It is written twice.
func (c *Claim) Rest() uint64 { return 2*c.bytes - min(c.stored, 2*c.bytes) }

// givesWayTo prefers the event that has come further, and then the smaller one.
func (c *Claim) givesWayTo(older *Claim) bool {
	if c.stored != older.stored {
		return c.stored < older.stored
	}
	return c.bytes >= older.bytes
}

// Queue has the claims of a node. The zero value is empty.
type Queue struct {
	claims []*Claim // the oldest first
}

func (q *Queue) enter(c *Claim, p phase, bytes uint64) {
	if c.phase == absent {
		q.claims = append(q.claims, c)
	}
	c.phase = p
	c.bytes = bytes
}

// Grow reports whether the temporary file of c may grow from size by more. It must leave what the
// storing events still need. It cannot wait for them: JavaScript would block its isolate.
func (q *Queue) Grow(c *Claim, d limit.Disk, size, more uint64) bool {
	q.enter(c, writing, size+more)
	for _, o := range q.claims {
		if o.phase == storing {
			d.Free -= min(d.Free, o.Rest())
		}
	}
	return d.AdmitsFile(size, more)
}

// Wait notes that c wants to store an event of so many bytes, or that a shortage has interrupted
// it. jitter, from 0 to 1, keeps the interrupted events of several owners from giving up together.
func (q *Queue) Wait(c *Claim, bytes uint64, now time.Duration, jitter float64) {
	if c.phase == storing {
		c.patience = now + cleanupTime + time.Duration(jitter*float64(cleanupTime))
	} else {
		c.since = now
	}
	q.enter(c, waiting, bytes)
}

// Room is what a waiting event has seen of the disks.
type Room struct {
	limit.Disk      // the owner's
	Fits       bool // they have room for the rest of the event, if no other one stores
	Scarce     bool // the replicas were short lately, so the owner's disk proves nothing
}

// Verdict says what a waiting event does next.
type Verdict uint8

// The results of Judge.
const (
	KeepWaiting Verdict = iota
	Store
	GiveUp
)

// Judge decides on a claim that waits.
//
// Events take turns unless the disk is roomy. If each counted on the same free space, all would
// run out of it halfway, and again at each retry. If none fits, only one gives up at a time: its
// temporary file or its parts may be all that the others lack.
func (q *Queue) Judge(c *Claim, r Room, now time.Duration) Verdict {
	c.fits = r.Fits
	patient := now < c.patience

	var busy uint64
	var next, victim *Claim
	for _, o := range q.claims {
		switch {
		case o.phase == storing:
			busy += o.bytes
		case o.phase == writing: // a larger one may be about to be refused
			patient = patient || o.bytes > c.bytes && now < c.since+cleanupTime
		case o.fits && next == nil:
			next = o
		case !o.fits && (victim == nil || o.givesWayTo(victim)):
			victim = o
		}
	}

	roomy := !r.Scarce && r.Free >= 2*r.Reserve+roomyFactor*(busy+c.bytes)
	overdue := now >= c.since+maxWait
	switch {
	case c == next && (busy == 0 || roomy), overdue && c.fits:
		c.phase = storing
		return Store
	case c == victim && busy == 0 && next == nil && !patient, overdue:
		return GiveUp
	}
	return KeepWaiting
}

// Release removes c, whose temporary file is closed. The others get time to see its space return.
func (q *Queue) Release(c *Claim, now time.Duration) {
	if c.phase == absent {
		return
	}

	q.claims = slices.DeleteFunc(q.claims, func(o *Claim) bool { return o == c })
	for _, o := range q.claims {
		wait := 2 * Poll
		if c.stored > 0 {
			wait = cleanupTime
		} else if o.stored > 0 {
			wait = noticeTime
		}
		o.patience = max(o.patience, now+wait)
	}
	*c = Claim{}
}
