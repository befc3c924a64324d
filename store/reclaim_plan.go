package store

import "time"

// The schedule of Reclaim. With the time for which logs are kept, it must stay well below the ten
// minutes that the manual promises.
const (
	reclaimRound = 30 * time.Second
	// retireRounds is the age of a journal record at which its live items move out of it. Entries
	// are normally truncated before that, so only hard states move.
	retireRounds = 3
	// busyRounds is the time between two flushes of a node that is being written to.
	busyRounds = 6

	// hurriedPause is the least time between two extra rounds.
	hurriedPause = 500 * time.Millisecond

	// garbageShare: data is rewritten at once if deletions cover one part in this many.
	garbageShare = 10
	// leftoverShare: Pebble frees some deleted data by itself, and the rest may be less than a
	// garbageShare. That rest is rewritten too, unless it is below one part in this many.
	leftoverShare = 100
	// The estimate of the garbage misses overwritten values. So data is also rewritten without such
	// evidence, as far as a budget of 1 GiB an hour allows.
	budgetPerRound = (1 << 30) / uint64(time.Hour/reclaimRound)
	budgetSaved    = 2 << 30 // at the start; more is saved only for data that is larger
)

// journalSpan is the numbers of the journal's records: from first, up to but without next.
type journalSpan struct{ first, next uint64 }

// dataTables describes the tables that hold the shards' state.
type dataTables struct {
	bytes   uint64
	garbage uint64 // about what deletions above the last level cover, and loose
	layered bool   // some table is above the last level, so it may hide older values
	loose   uint64 // the garbage in blob files, which no table refers to
}

// reclaimPlan decides what Reclaim does in each round. It does no I/O.
type reclaimPlan struct {
	next    [retireRounds]uint64 // the journal's next number in the last rounds, the oldest first
	flushed journalSpan          // the journal at the last flush
	waited  int                  // rounds in which a flush was put off
	budget  uint64
	peak    uint64 // the most live data since the last rewrite

	wasDamaged bool // in the last round, which therefore compacted nothing

	pressure Pressure
	busy     bool // see trend.isBusy
	hurried  bool // the round is an extra one, because space is tight
	skipped  bool // it has not aged the journal
}

func newReclaimPlan() *reclaimPlan { return &reclaimPlan{budget: budgetSaved} }

// begin starts a round. Records before retire are old. idle is true if no log has changed since the
// last round.
func (p *reclaimPlan) begin(next uint64) (retire uint64, idle bool) {
	retire, idle = p.next[0], next == p.next[retireRounds-1]
	// Extra rounds follow each other so quickly that entries would move before they expire.
	if p.skipped = p.hurried && !p.skipped; p.skipped {
		return retire, idle
	}
	copy(p.next[:], p.next[1:])
	p.next[retireRounds-1] = next
	return retire, idle
}

// isRacing reports whether writes are filling a tight disk. Pebble then compacts by itself, and
// lets other compactions wait. A round that waited with them would free nothing in the meantime.
func (p *reclaimPlan) isRacing() bool { return p.busy && p.pressure >= PressureTight }

// rest returns the time until the next extra round, after a round that took so long.
func (p *reclaimPlan) rest(took time.Duration) time.Duration {
	if p.isRacing() {
		return hurriedPause
	}
	return min(max(hurriedPause, took/2), 4*hurriedPause)
}

// flush reports whether the memtable must be flushed. Every deletion comes with a change of the
// journal, and frees nothing until it is in a table.
func (p *reclaimPlan) flush(now journalSpan, idle bool) bool {
	if now == p.flushed {
		return false
	}
	if p.waited++; !idle && !p.hurried && p.waited < busyRounds {
		return false
	}
	p.flushed, p.waited = now, 0
	return true
}

// rewrite reports whether the data must be compacted. Call it once in each round; may says whether
// the round is one for compactions.
func (p *reclaimPlan) rewrite(d dataTables, may bool) bool {
	if !p.hurried {
		p.budget = min(p.budget+budgetPerRound, max(budgetSaved, d.bytes))
	}
	live := d.bytes - min(d.bytes, d.garbage)
	p.peak = max(p.peak, live)
	hasShrunk := p.peak-live >= p.peak/garbageShare

	switch {
	case !may || !d.layered && d.loose == 0:
		return false
	case d.garbage >= d.bytes/garbageShare, p.pressure == PressureShort,
		p.pressure == PressureTight && d.garbage >= leastReserve,
		hasShrunk && d.garbage >= d.bytes/leftoverShare:
	case d.bytes <= p.budget && !p.hurried:
		p.budget -= d.bytes
	default:
		return false
	}
	p.peak = live
	return true
}
