package queue

import (
	"cmp"
	"context"
	"fmt"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/stores/trigger"
)

// aside replaces the ticket of a message that is set aside. The body stays where it is.
type aside struct {
	ticket
	ID    string `json:"id"`
	Cause string `json:"cause,omitempty"`
}

func (r *records) asideKey(number uint64) string {
	return fmt.Sprintf("%saside/%016x", r.prefix, number)
}

// selectAfter selects the records of the set-aside messages with higher numbers.
func (r *records) selectAfter(number uint64) actor.ListOptions {
	return actor.ListOptions{Prefix: r.prefix + "aside/",
		StartAfter: r.asideKey(max(number, r.asideFloor))}
}

// setAside takes messages out of delivery until an operator retries or discards them. failure is
// the error of their last batch, if it is known.
//
// A queue never deletes a message that it has given up. Its sender was told that it is safe, and an
// outage of half a minute uses up the default retries. The backlog limit bounds what is kept.
func (q *queue) setAside(ctx context.Context, all []ticket, failure error) error {
	n := q.notes
	var a aside
	for _, t := range all {
		m, err := q.readMessage(ctx, t)
		if err != nil {
			return err
		}
		a = aside{t, m.ID, describeCause(t, failure)}
		_, err = q.storage.Delete(ctx, q.ticketKey(t))
		if err := cmp.Or(err, q.storage.Put(ctx, q.asideKey(t.Number), a)); err != nil {
			return err
		}

		q.asideFloor = min(q.asideFloor, t.Number-1)
		q.head.Count--
		q.head.Bytes -= t.Size
		n.Aside++
		n.AsideBytes += t.Size
	}

	q.state.Logger().WarnContext(ctx, "a queue has set messages aside", "messages", len(all),
		"id", a.ID, "cause", a.Cause, "remedy", "see queues set-aside list "+q.state.ID().Key)
	return cmp.Or(q.storage.Put(ctx, q.headKey(), q.head), q.noteAside(ctx, n))
}

func describeCause(t ticket, failure error) string {
	switch n := t.countInterruptions(); {
	case failure != nil:
		return trigger.Summarize(failure)
	case n >= maxInterruptions:
		return fmt.Sprintf("its delivery was interrupted %d times", n)
	}
	return "it was retried more often than max_retries allows"
}

// noteAside saves n with the ID and the cause of the first message that is set aside.
func (r *records) noteAside(ctx context.Context, n notes) error {
	options := r.selectAfter(0)
	options.Limit = 1
	entries, err := r.storage.List(ctx, options)
	if err != nil {
		return err
	}

	first := aside{ticket: ticket{Number: r.head.Last + 1}}
	if len(entries) > 0 {
		if err := entries[0].Decode(&first); err != nil {
			return err
		}
	}

	r.asideFloor = first.Number - 1
	n.FirstAside, n.FirstCause = first.ID, first.Cause
	return r.saveNotes(ctx, n)
}
