package queue

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/stores"
)

// asidePage is how many messages one call lists. Their bodies fit a reply.
const asidePage = maxDeliveryBytes / maxMessageBytes

// Selection selects messages that are set aside. They must meet all its conditions.
//
// An owner of 0.7.0 ignores Numbers and Brief, and refuses them in JSON. So whoever sets Numbers
// also sets After, and ID if not all messages are meant.
type Selection struct {
	ID      string   `json:"id,omitempty"`      // empty: all
	After   uint64   `json:"after,omitempty"`   // only higher numbers
	Numbers []uint64 `json:"numbers,omitempty"` // empty: all
	// Brief makes ListAside return a longer page, with only IDs and numbers.
	Brief bool `json:"brief,omitempty"`
}

// selectAside returns the first messages of a selection.
func (q *queue) selectAside(ctx context.Context, s Selection, limit int) (page []aside, _ error) {
	options := q.selectAfter(s.After)
	if len(s.Numbers) > 0 {
		options.End = q.asideKey(slices.Max(s.Numbers) + 1)
	}

	for e, err := range q.storage.All(ctx, options) {
		if err != nil {
			return nil, err
		}
		var a aside
		if err := e.Decode(&a); err != nil {
			return nil, err
		}

		isNamed := len(s.Numbers) == 0 || slices.Contains(s.Numbers, a.Number)
		if isNamed && (s.ID == "" || s.ID == a.ID) {
			page = append(page, a)
		}
		if len(page) == limit {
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
	Cause    string `json:"cause,omitempty"`
}

// ListAside returns one page of a selection. The last page is empty.
func (q *queue) ListAside(ctx context.Context, s Selection) (all []AsideMessage, _ error) {
	if s.Brief {
		page, err := q.selectAside(ctx, s, scanPage)
		for _, a := range page {
			all = append(all, AsideMessage{Message: program.Message{ID: a.ID}, Number: a.Number})
		}
		return all, err
	}

	page, err := q.selectAside(ctx, s, asidePage)
	for _, a := range page {
		m, err := q.readMessage(ctx, a.ticket)
		if err != nil {
			return nil, err
		}
		all = append(all, AsideMessage{m, a.Number, a.Attempts, a.Cause})
	}
	return all, err
}

// RetryAside puts one page of a selection at the end of the queue, with no attempt counted, and
// returns the count of its messages.
func (q *queue) RetryAside(ctx context.Context, w stores.Write[Selection]) (int, error) {
	return q.takePage(ctx, w, func(t ticket) error {
		q.head.Count++
		q.head.Bytes += t.Size
		t = ticket{Due: time.Now().UnixMilli(), Number: t.Number, Sent: t.Sent, Size: t.Size}
		return cmp.Or(q.saveTicket(ctx, t), q.storage.Put(ctx, q.headKey(), q.head))
	})
}

// DiscardAside is like RetryAside, but deletes the messages.
func (q *queue) DiscardAside(ctx context.Context, w stores.Write[Selection]) (int, error) {
	return q.takePage(ctx, w, func(t ticket) error {
		_, err := q.storage.Delete(ctx, q.messageKey(t))
		return err
	})
}

// takePage removes the records of one page of a selection, and passes their tickets to use.
func (q *queue) takePage(ctx context.Context, w stores.Write[Selection],
	use func(ticket) error) (int, error) {
	return operate(ctx, q, w, func(ctx context.Context, s Selection) (int, error) {
		limit := scanPage
		if s.ID != "" && len(s.Numbers) == 0 {
			limit = 1 // or the search would continue through all other messages
		}
		page, err := q.selectAside(ctx, s, limit)
		if err != nil {
			return 0, err
		}

		n := q.notes
		for _, a := range page {
			_, err := q.storage.Delete(ctx, q.asideKey(a.Number))
			if err := cmp.Or(err, use(a.ticket)); err != nil {
				return 0, err
			}
			n.Aside--
			n.AsideBytes -= a.Size
		}
		return len(page), q.noteAside(ctx, n)
	})
}

// splitAside divides the set-aside messages, or those with an ID, into selections of at most size
// messages. No call reads more than a page, so the queue keeps working between them.
//
// It passes each message once, and no more messages than the queue had at first. Otherwise a retry
// would never end while the consumer fails.
func splitAside(ctx context.Context, q actor.Ref, id string, size int,
	use func(Selection) error) error {
	var backlog program.Backlog
	if err := stores.Read(ctx, q, "Measure", nil, &backlog); err != nil {
		return err
	}

	for left, next := backlog.Count, (Selection{Brief: true}); left > 0; {
		var page []AsideMessage
		if err := stores.Read(ctx, q, "ListAside", next, &page); err != nil || len(page) == 0 {
			return err
		}
		page = page[:min(len(page), left)]
		left -= len(page)
		next.After = page[len(page)-1].Number

		var numbers []uint64
		for _, m := range page {
			if id == "" || id == m.ID {
				numbers = append(numbers, m.Number)
			}
		}
		for part := range slices.Chunk(numbers, size) {
			if err := use(Selection{ID: id, After: part[0] - 1, Numbers: part}); err != nil {
				return err
			}
		}
	}
	return nil
}

// VisitAside visits the messages that a queue has set aside: all, or those with an ID.
func VisitAside(ctx context.Context, q actor.Ref, id string, visit func(AsideMessage) error) error {
	return splitAside(ctx, q, id, asidePage, func(s Selection) error {
		var page []AsideMessage
		if err := stores.Read(ctx, q, "ListAside", s, &page); err != nil {
			return err
		}
		for _, m := range page {
			if err := visit(m); err != nil {
				return err
			}
		}
		return nil
	})
}

// TakeAside applies the method RetryAside or DiscardAside to the messages of VisitAside, and counts
// them.
func TakeAside(ctx context.Context, q actor.Ref, method, id string) (count int, _ error) {
	err := splitAside(ctx, q, id, scanPage, func(s Selection) error {
		var n int
		err := stores.Change(ctx, q, method, s, &n)
		count += n
		return err
	})
	return count, err
}
