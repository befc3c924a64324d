package queue

import (
	"cmp"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/stores/trigger"
)

// Backlog is what doctor and the metrics learn from the records of a queue.
type Backlog struct {
	Messages int
	Bytes    int  // of the messages, as MaxBacklogBytes counts them
	Paused   bool // by an operator
	SetAside int  // those among Messages that are no longer delivered
	// FirstSetAside is the ID of the oldest of those, and SetAsideCause says why it was given up.
	FirstSetAside, SetAsideCause string
}

// ReadBacklog reads a queue of the process without waking it. get returns the value of a key in
// the queue's storage, or nil.
func ReadBacklog(p *trigger.Process, get func(key string) ([]byte, error)) (Backlog, error) {
	read := func(key string, to any) error {
		value, err := get(choosePrefix(p) + key)
		if err != nil || value == nil {
			return err
		}
		return actor.Unmarshal(value, to)
	}

	var r records
	err := cmp.Or(read(headKey, &r.head), read(notesKey, &r.notes))
	count, bytes := r.countAll()
	return Backlog{Messages: count, Bytes: weighMessages(count, bytes), Paused: r.notes.Paused,
		SetAside: r.notes.Aside, FirstSetAside: r.notes.FirstAside,
		SetAsideCause: r.notes.FirstCause}, err
}
