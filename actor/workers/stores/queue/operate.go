package queue

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/workers/stores"
)

// SetPaused pauses or resumes delivery, and reports whether that was a change. Running batches go
// on to their end.
func (q *queue) SetPaused(ctx context.Context, w stores.Write[bool]) (bool, error) {
	return operate(ctx, q, w, func(ctx context.Context, paused bool) (bool, error) {
		n := q.notes
		n.Paused = paused
		isChange := n != q.notes
		return isChange, q.saveNotes(ctx, n)
	})
}

// Purge deletes all messages, including those that are running or set aside, and returns their
// count. A pause stays.
func (q *queue) Purge(ctx context.Context, w stores.Write[struct{}]) (int, error) {
	return operate(ctx, q, w, func(ctx context.Context, _ struct{}) (int, error) {
		count, _ := q.countAll()
		if err := q.removeAll(ctx); err != nil {
			return 0, err
		}
		q.lastError, q.deadLetterError = "", ""
		q.purges++
		if q.round == nil {
			return count, nil
		}
		for _, b := range q.round.running {
			if !b.isPurged {
				b.isPurged, b.graceEnds = true, time.Now().Add(purgeGrace)
			}
		}
		// Sends rely on the schedule of a running round. Without it, a crash would strand them.
		return count, q.scheduleDelivery(ctx, time.Now().UnixMilli())
	})
}

// operate applies an operator's change at most once. It refuses a queue that has never stored a
// message and that no Worker names, because a typing error would create one.
func operate[A, R any](ctx context.Context, q *queue, w stores.Write[A],
	change func(context.Context, A) (R, error)) (reply R, err error) {
	if q.head.Last == 0 && !q.notes.Paused && !q.isNamed() {
		if err := q.runner.RefreshTable(ctx); err != nil {
			return reply, err
		} else if !q.isNamed() {
			return reply, actor.Fail("no-queue", "there is no such queue; see queues list")
		}
	}
	seam.FindDisk(ctx).NoteDeletion() // operators must be able to act when the disks are full
	if reply, err = stores.Apply(ctx, q.ledger, w, change); err != nil {
		return reply, err
	}
	return reply, q.replanDelivery(ctx)
}

func (q *queue) isNamed() bool {
	for _, p := range q.process.Table.ListStable() {
		for _, b := range p.External {
			if slices.Contains(b.ListQueues(), q.state.ID().Key) {
				return true
			}
		}
	}
	return false
}

// ListSummaryPrefixes returns the prefixes of the storage keys that Summary.Read takes. Only the
// first one that has keys counts.
func ListSummaryPrefixes() []string { return []string{copyPrefix + headKey, headKey} }

// Summary is what the records of a queue say. Reading them neither wakes nor creates the queue.
type Summary struct {
	Messages int  `json:"messages"` // including those that are set aside
	Bytes    int  `json:"bytes"`
	SetAside int  `json:"set_aside"`
	Paused   bool `json:"paused"`
}

// Read adds a stored record to the summary.
func (s *Summary) Read(key string, value []byte) (err error) {
	var r records
	switch strings.TrimPrefix(key, copyPrefix) {
	case headKey:
		err = actor.Unmarshal(value, &r.head)
	case notesKey:
		err = actor.Unmarshal(value, &r.notes)
	}
	count, bytes := r.countAll()
	*s = Summary{s.Messages + count, s.Bytes + bytes, s.SetAside + r.notes.Aside,
		s.Paused || r.notes.Paused}
	return err
}
