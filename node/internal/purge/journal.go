package purge

import "time"

const (
	maxEntries = 16384 // of a journal
	maxDropped = 1024  // Workers for which a journal remembers what it has dropped
	maxBatch   = 1024  // entries in one message
)

// deletion is sent under the names in the tags. An empty Worker or Key means all.
type deletion struct {
	Worker string `json:"worker"`
	Key    string `json:"key"`
	Origin string `json:"origin"` // the Relay whose process has applied it already
	Age    int64  `json:"age"`    // nanoseconds
}

// timeAt returns when d happened. The time on the network is unknown, so the result is never too
// early.
func (d deletion) timeAt(now time.Time) time.Time { return now.Add(-time.Duration(max(d.Age, 0))) }

type entry struct {
	deletion
	number uint64
	at     time.Time
}

// journal has the latest deletions, numbered from 1. The zero value is empty.
//
// Entries that it drops become one deletion of all their Worker's keys. Otherwise a reader that is
// far behind would keep serving what was deleted.
type journal struct {
	entries []entry
	last    uint64
	dropped map[string]entry // by Worker
}

func (j *journal) add(d deletion, now time.Time) {
	j.last++
	j.entries = append(j.entries, entry{d, j.last, d.timeAt(now)})
	if len(j.entries) > maxEntries {
		j.drop(j.entries[0])
		j.entries = j.entries[1:]
	}
}

func (j *journal) drop(e entry) {
	if j.dropped == nil {
		j.dropped = map[string]entry{}
	}
	e.deletion = deletion{Worker: e.Worker}
	if _, known := j.dropped[e.Worker]; !known && len(j.dropped) >= maxDropped {
		e.Worker = ""
	}

	if before := j.dropped[e.Worker]; before.at.After(e.at) {
		e.at = before.at
	}
	j.dropped[e.Worker] = e
}

// batch returns some deletions after a number, and the number at which to continue.
func (j *journal) batch(after uint64, now time.Time) (all []deletion, next uint64) {
	add := func(e entry) {
		e.Age = int64(now.Sub(e.at))
		all = append(all, e.deletion)
	}
	for _, e := range j.dropped {
		if e.number > after {
			add(e)
		}
	}

	gone := j.last - uint64(len(j.entries))
	after = min(max(after, gone), j.last)
	next = min(after+maxBatch, j.last)
	for _, e := range j.entries[after-gone : next-gone] {
		add(e)
	}
	return all, next
}
