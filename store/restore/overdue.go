package restore

import (
	"hash/maphash"
	"time"

	"github.com/ringfence/ringfence/store/overdue"
	"github.com/ringfence/ringfence/store/shard"
)

// How the host names work in a shard's keys. This layer cannot import it, so a test compares them.
const (
	partSchedules   = "s"
	partExpiry      = "e"
	messageNameSize = 20
)

// overdueCounter follows the writes of a restore, and counts the work that is due at the end. It
// does not read the new directory, because a dry run has none.
type overdueCounter struct {
	now   int64 // in milliseconds
	tally overdue.Tally
	// counted has a hash of each counted key, since a log may write or remove a key repeatedly.
	counted map[uint64]struct{}
	seed    maphash.Seed
}

func newOverdueCounter(now time.Time) *overdueCounter {
	return &overdueCounter{now.UnixMilli(), overdue.Tally{}, map[uint64]struct{}{},
		maphash.MakeSeed()}
}

func (o *overdueCounter) addWrite(class string, w shard.Write) {
	c := overdue.Count{Class: class}
	n := o.findField(&c, w.Key)
	if n == nil {
		return
	}
	hash := maphash.Bytes(o.seed, w.Key)
	switch _, counted := o.counted[hash]; {
	case counted && w.Delete:
		delete(o.counted, hash)
		*n = -1
	case !counted && !w.Delete:
		o.counted[hash] = struct{}{}
		*n = 1
	}
	o.tally.Add(c)
}

// findField returns the field of c that counts a key, or nil.
func (o *overdueCounter) findField(c *overdue.Count, key []byte) *int {
	if _, _, name, ok := shard.ParsePostKey(key); ok && len(name) == messageNameSize {
		return &c.Messages
	}
	switch at, _, _, part, ok := shard.ParseDueKey(key); {
	case !ok || at > o.now:
	case part == "":
		return &c.Alarms
	case part == partSchedules:
		return &c.Schedules
	case part == partExpiry:
		return &c.Expiries
	}
	return nil
}
