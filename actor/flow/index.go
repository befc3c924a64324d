package flow

import (
	"context"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow/internal/journal"
	"github.com/ringfence/ringfence/actor/flow/runs"
)

// entryError is how many bytes of an error fit into an index entry beside the longest step name.
const entryError = 500

func makeEntry(head journal.Run) runs.Entry {
	if len(head.Error) > entryError {
		head.Error = strings.ToValidUTF8(head.Error[:entryError], "") + "…"
	}
	return runs.Entry{State: head.State, Step: head.Step, Error: head.Error, Version: head.Version,
		Started: head.Started, Ended: head.Ended, Since: head.Since,
		Canceled: head.Canceled || head.Cancel}
}

// updateEntry adds the entry to the batch that replaces r.head with head.
func (r *run) updateEntry(ctx context.Context, head journal.Run) error {
	if e := makeEntry(head); head.State != "" && e != makeEntry(r.head) {
		return r.s.Storage().SetIndex(ctx, runs.Index, e.State, new(e))
	}
	return nil
}

// deriveEntry implements traits.Index.Derive.
func deriveEntry(stored []byte) (by string, value []byte) {
	var head journal.Run
	if actor.Unmarshal(stored, &head) != nil {
		return "", nil
	}
	value, _ = actor.Marshal(makeEntry(head)) // it has only strings and numbers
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
