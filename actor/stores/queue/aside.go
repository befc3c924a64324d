package queue

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/js/program"
	"github.com/ringfence/ringfence/actor/stores"
)

// asidePage is how many messages one call lists, retries or discards. Their bodies fit a reply.
const asidePage = maxDeliveryBytes / maxMessageBytes

// aside takes the place of the ticket of a message that is set aside. The body stays where it is.
type aside struct {
	ticket
	ID string `json:"id"`
}

func (r *records) asideKey(number uint64) string {
	return fmt.Sprintf("%saside/%016x", r.prefix, number)
}

// setAside takes messages out of delivery until an operator retries or discards them.
func (q *queue) setAside(ctx context.Context, all []ticket) error {
	n := q.notes
	for _, t := range all {
		m, err := q.readMessage(ctx, t)
		if err != nil {
			return err
		}
		_, err = q.storage.Delete(ctx, q.ticketKey(t))
		err = cmp.Or(err, q.storage.Put(ctx, q.asideKey(t.Number), aside{t, m.ID}))
		if err != nil {
			return err
		}
		q.head.Count, q.head.Bytes = q.head.Count-1, q.head.Bytes-t.Size
		n.Aside, n.AsideBytes = n.Aside+1, n.AsideBytes+t.Size
		q.state.Logger().WarnContext(ctx, "a queue has set a message aside, because it was "+
			"interrupted again and again", "id", m.ID, "remedy", "see queues set-aside")
	}
	return cmp.Or(q.storage.Put(ctx, q.headKey(), q.head), q.noteAside(ctx, n))
}

// noteAside saves n with the ID of the first message that is set aside.
func (q *queue) noteAside(ctx context.Context, n notes) error {
	page, err := q.selectAside(ctx, Selection{})
	if err != nil {
		return err
	}
	n.FirstAside = ""
	if len(page) > 0 {
		n.FirstAside = page[0].ID
	}
	return q.saveNotes(ctx, n)
}

// Selection selects messages that are set aside.
type Selection struct {
	ID    string `json:"id,omitempty"`    // empty: all
	After uint64 `json:"after,omitempty"` // the Number of the last message of the page before
}

// selectAside returns the first page of a selection.
func (q *queue) selectAside(ctx context.Context, s Selection) (page []aside, _ error) {
	for e, err := range q.storage.All(ctx,
		actor.ListOptions{Prefix: q.prefix + "aside/", StartAfter: q.asideKey(s.After)}) {
		var a aside
		if err != nil {
			return nil, err
		} else if err := e.Decode(&a); err != nil {
			return nil, err
		}
		if s.ID == "" || s.ID == a.ID {
			page = append(page, a)
		}
		if len(page) == asidePage {
			break
		}
	}
	return page, nil
}

// AsideMessage is a message that is set aside.
type AsideMessage struct {
	program.Message
	Number   uint64 `json:"number"`
	Attempts int    `json:"attempts"`
}

// ListAside returns one page of a selection. The last page is empty.
func (q *queue) ListAside(ctx context.Context, s Selection) (all []AsideMessage, _ error) {
	page, err := q.selectAside(ctx, s)
	for _, a := range page {
		m, err := q.readMessage(ctx, a.ticket)
		if err != nil {
			return nil, err
		}
		all = append(all, AsideMessage{m, a.Number, a.Attempts})
	}
	return all, err
}

// RetryAside puts one page of a selection at the end of the queue, with no attempt counted. It
// returns the count of its messages, so call it until that is 0.
func (q *queue) RetryAside(ctx context.Context, w stores.Write[Selection]) (int, error) {
	return q.takeAside(ctx, w, func(t ticket) error {
		q.head.Count, q.head.Bytes = q.head.Count+1, q.head.Bytes+t.Size
		t = ticket{Due: time.Now().UnixMilli(), Number: t.Number, Sent: t.Sent, Size: t.Size}
		return cmp.Or(q.saveTicket(ctx, t), q.storage.Put(ctx, q.headKey(), q.head))
	})
}

// DiscardAside is like RetryAside, but deletes the messages.
func (q *queue) DiscardAside(ctx context.Context, w stores.Write[Selection]) (int, error) {
	return q.takeAside(ctx, w, func(t ticket) error {
		_, err := q.storage.Delete(ctx, q.messageKey(t))
		return err
	})
}

// takeAside removes the records of one page of a selection, and passes their tickets to use.
func (q *queue) takeAside(ctx context.Context, w stores.Write[Selection],
	use func(ticket) error) (int, error) {
	return operate(ctx, q, w, func(ctx context.Context, s Selection) (int, error) {
		page, err := q.selectAside(ctx, s)
		n := q.notes
		for _, a := range page {
			_, err := q.storage.Delete(ctx, q.asideKey(a.Number))
			if err := cmp.Or(err, use(a.ticket)); err != nil {
				return 0, err
			}
			n.Aside, n.AsideBytes = n.Aside-1, n.AsideBytes-a.Size
		}
		return len(page), cmp.Or(err, q.noteAside(ctx, n))
	})
}
