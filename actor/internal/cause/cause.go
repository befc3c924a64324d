package cause

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/ringfence/ringfence/actor"
)

// Cause is 0 if there is none. It only has to tell runs of the same name apart. It has 32 bits,
// because stored messages and schedules have room for so many.
// Two runs of one name thus share their keys by accident with a chance of one in four billion.
type Cause = uint32

// Key is the context key for the Cause of an event.
type Key struct{}

// FromKey returns the cause that begins with an object's idempotency key.
func FromKey(id actor.ID, key string) Cause { return max(1, hashName('k', id, key)) }

// FromTime returns the cause that begins with a stored due time, in milliseconds. The time is added
// and not hashed, so no two minutes within 250 years have the same cause.
func FromTime(id actor.ID, name string, due int64) Cause {
	return max(1, hashName('t', id, name)+uint32(due))
}

// Event is what decides the cause of a schedule that an event sets. Times are in milliseconds.
type Event struct {
	Object     actor.ID
	Cause      Cause
	Began, Now int64
	Due        int64 // of the schedule that the event runs; 0: none
	Constructs bool  // the constructor runs
}

// PassToSchedule returns the cause of a schedule that runs once.
func (e Event) PassToSchedule(name string, at int64) Cause {
	atOnce := at == e.Due || e.Began <= at && at <= e.Now
	switch {
	case atOnce:
		return e.Cause
	case e.Constructs: // any event may have woken the object
		return FromTime(e.Object, name, at)
	}
	// The time does not count, since the code may have read it from the clock. This is a step of a
	// linear congruential generator with a full period: different causes stay different, and a
	// schedule that keeps setting itself does not come back to an earlier one.
	return max(1, e.Cause*1664525+(hashName('s', e.Object, name)|1))
}

func hashName(kind byte, id actor.ID, name string) uint32 {
	b := append(make([]byte, 0, 128), kind)
	for _, s := range [...]string{id.Class, id.Key, name} {
		b = append(append(b, s...), 0)
	}
	sum := sha256.Sum256(b)
	return binary.BigEndian.Uint32(sum[:])
}
