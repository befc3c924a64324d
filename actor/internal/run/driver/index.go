package driver

import (
	"context"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/actor/internal/run/journal"
	"github.com/ringfence/ringfence/actor/internal/traits"
)

// entryError is how many bytes of an error fit into an index entry beside the longest step name.
const entryError = 500

// NewIndex returns the index of runs, for the traits of a class.
func NewIndex() *traits.Index {
	return &traits.Index{Name: runs.Index, Key: journal.RunKey, Derive: deriveEntry,
		MarkHeld: markHeld}
}

// MakeEntry returns a run's entry in the index.
func MakeEntry(head journal.Run) runs.Entry {
	if len(head.Error) > entryError {
		head.Error = strings.ToValidUTF8(head.Error[:entryError], "") + "…"
	}
	return runs.Entry{State: head.State, Step: head.Step, Error: head.Error, Version: head.Version,
		Started: head.Started, Ended: head.Ended, Since: head.Since,
		Canceled: head.Canceled || head.Cancel, Restarts: head.Restarts}
}

// StoreEntry writes the entry, unless it is stored already.
func StoreEntry(ctx context.Context, s *actor.State, head journal.Run) error {
	return s.Storage().SetIndex(ctx, runs.Index, head.State, new(MakeEntry(head)))
}

// deriveEntry implements traits.Index.Derive.
func deriveEntry(stored []byte) (by string, value []byte) {
	var head journal.Run
	if actor.Unmarshal(stored, &head) != nil {
		return "", nil
	}
	value, _ = actor.Marshal(MakeEntry(head)) // it has only strings and numbers
	return head.State, value
}

// markHeld implements traits.Index.MarkHeld.
func markHeld(value []byte, isCopy bool) []byte {
	var e runs.Entry
	if actor.Unmarshal(value, &e) != nil {
		return value // its reader reports that
	}
	e.Held, e.Copy = true, isCopy
	value, _ = actor.Marshal(e) // it has only strings and numbers
	return value
}
