package queue

import "time"

// Crowd has the goroutines of the process that wait for a CPU. Blocked ones are not among them.
type Crowd struct {
	CPUs      int
	Runnable  int
	AtEngines int // wait for a script engine
}

const (
	// Memory is how long a sign of shortage counts.
	Memory = time.Second
	// longWait is a sign of shortage. A heartbeat and its answer wait for a CPU about six times.
	longWait = 20 * time.Millisecond
)

// Detector tells a shortage from a crowd of cheap events, which is soon gone by itself.
type Detector struct {
	looks, least int // crowded looks in a row, and their smallest crowd
	since        time.Duration
	begun        int64
}

// FindsShortage takes one look. begun counts the events so far.
func (d *Detector) FindsShortage(c Crowd, begun int64, now time.Duration) bool {
	n := c.Runnable + c.AtEngines
	if n <= 2*c.CPUs {
		d.looks = 0
		return false
	}
	if d.looks == 0 {
		*d = Detector{least: n, since: now, begun: begun}
	}
	d.looks, d.least = d.looks+1, min(d.least, n)
	if d.looks < 3 || now-d.since < longWait/2 {
		return false
	}
	d.looks = 0
	return (now-d.since)/time.Duration(max(begun-d.begun, 1)) > longWait/time.Duration(d.least)
}

const (
	costlyTurn = 500 * time.Microsecond
	// An event that has not ended after longTurn may have been preempted, and still compute.
	longTurn = 5 * time.Millisecond
	// A turn counts as maxCost at most, because the machine may have paused.
	maxCost  = 10 * time.Millisecond
	rampStep = 20 * time.Millisecond
	holdTime = 100 * time.Millisecond
)

// brake holds a line back whose events compute after their usher has gone on: they were preempted,
// or had blocked for a moment. Every hold ends by itself, because the crowd may be somebody else's,
// or may wait for an event of this line.
type brake struct {
	cost, meanCost time.Duration // of the last turn, and of recent ones
	longTurns      int           // in a row
	forced         int           // long turns that began in spite of the crowd, and may go on

	looks, least int           // of the present hold: since its smallest crowd, and that crowd
	heldFirst    time.Duration // when the hold began
	heldSince    time.Duration // when its crowd last shrank
	excused      int           // a crowd of this size is not the line's doing
	excusedUntil time.Duration

	rampUntil, stepEnd time.Duration
	peak, most         int // events in progress in this step, and their limit
}

func (b *brake) noteTurn(took time.Duration, ended bool, now time.Duration) {
	b.cost = min(took, maxCost)
	if b.meanCost += (b.cost - b.meanCost) / 8; b.meanCost >= costlyTurn {
		b.rampUntil = now + Memory
	}
	b.longTurns++
	if ended || took < longTurn {
		b.longTurns = 0
	} else {
		b.cost = maxCost
	}
}

// noteStop notes that an event has ended, or has been blocked. Holds grow only while events pile up
// on the CPUs. Otherwise a lasting crowd of others would stretch each hold to many seconds.
func (b *brake) noteStop() { b.forced = max(b.forced-1, 0) }

// exceedsRamp lets the events in progress of a line that computes grow only step by step. While a
// lock or the garbage collector blocks them for a moment, all would begin, and then compute at once.
func (b *brake) exceedsRamp(running, cpus int, now time.Duration) bool {
	if b.looks > 0 && now-b.heldFirst >= longWait { // there were too many: begin anew
		b.rampUntil, b.stepEnd, b.peak = now+Memory, now, 0
	}
	b.peak = max(b.peak, running)
	if now >= b.stepEnd {
		b.stepEnd, b.most, b.peak = now+rampStep, b.peak+b.peak/4+cpus, running
	}
	return now < b.rampUntil && running >= b.most
}

// yieldsToCrowd reports whether the line waits until a crowd of n has shrunk. A crowd that does not
// shrink for a while is taken for somebody else's.
func (b *brake) yieldsToCrowd(n, cpus int, now time.Duration) bool {
	isLong, limit, patience := b.longTurns >= 3, 4*cpus+4, holdTime
	if isLong { // they leave room for the others
		limit, patience = cpus, 2*holdTime<<min(b.forced, 6)
	} else if now < b.excusedUntil {
		limit += b.excused
	}
	if n < limit {
		b.forced, b.looks = 0, 0
		return false
	}
	if b.looks == 0 {
		b.heldFirst = now
	}
	if b.looks++; b.looks == 1 || n < b.least {
		b.looks, b.least, b.heldSince = 1, n, now
	}
	if b.looks < 4 || now-b.heldSince < patience {
		return true
	}
	if isLong {
		b.forced++
	} else {
		b.excused, b.excusedUntil = 2*b.least, now+Memory
	}
	return false
}
