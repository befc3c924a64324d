package flow

import (
	"context"
	"strings"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow/internal/journal"
	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/ring"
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

// updateEntry adds the entry to the batch that replaces r.head with head. While a pass goes from
// step to step, the stored entry follows only the state, and Find derives the rest. Two more
// records with each step would be a quarter of what a run writes.
func (r *run) updateEntry(ctx context.Context, head journal.Run) error {
	if head.State == "" || makeEntry(head) == makeEntry(r.head) ||
		head.State == r.head.State && r.passing && r.ownersDeriveEntries() {
		return nil
	}
	return r.storeEntry(ctx, head)
}

// storeEntry writes the entry, unless it is stored already.
func (r *run) storeEntry(ctx context.Context, head journal.Run) error {
	return r.s.Storage().SetIndex(ctx, runs.Index, head.State, new(makeEntry(head)))
}

// ownersDeriveEntries reports whether every node's Find derives the values of entries. Version
// 0.3.0 shows the stored ones, and holds up its listings while it corrects them.
func (r *run) ownersDeriveEntries() bool {
	cluster, ok := r.host.(seam.Formats)
	return ok && cluster.CheckFormat(ring.Format040) == nil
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
