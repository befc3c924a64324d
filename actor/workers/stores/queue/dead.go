package queue

import (
	"cmp"
	"context"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/stores"
)

// A dead-letter queue is an ordinary queue. So operators read and resend the messages that wait in
// any queue.

// scanPage bounds the records that one call of an operator reads or changes.
const scanPage = 256

// waitingSelection selects messages that are neither running nor set aside.
type waitingSelection struct {
	ID    string `json:"id,omitempty"`    // empty: all
	Start string `json:"start,omitempty"` // the key of the first ticket to consider
	// Last, unless 0, is the number of the newest message to consider. Without it, a message that
	// is resent and fails again would be resent forever.
	Last uint64 `json:"last,omitempty"`
}

// waitingPage is a part of a selection. It may be empty although more follow.
type waitingPage struct {
	Messages []AsideMessage   `json:"messages,omitempty"`
	Tickets  []ticket         `json:"tickets,omitempty"`
	Next     waitingSelection `json:"next"`
	IsLast   bool             `json:"isLast"`
}

// ListWaiting returns the first page of a selection.
func (q *queue) ListWaiting(ctx context.Context, s waitingSelection) (page waitingPage, _ error) {
	s.Last = cmp.Or(s.Last, q.head.Last)
	tickets, err := q.listFrom(ctx, s.Start, scanPage)
	if err != nil {
		return page, err
	}

	for _, t := range tickets {
		if len(page.Tickets) == asidePage {
			break
		}
		s.Start = q.ticketKey(t) + "\x00"
		if t.Number > s.Last || q.taken[t.Number] {
			continue
		}
		m, err := q.readMessage(ctx, t)
		if err != nil {
			return page, err
		}
		if s.ID == "" || s.ID == m.ID {
			page.Tickets = append(page.Tickets, t)
			page.Messages = append(page.Messages,
				AsideMessage{Message: m, Number: t.Number, Attempts: t.Attempts})
		}
	}

	page.Next = s
	page.IsLast = len(tickets) == 0
	return page, nil
}

// RemoveWaiting deletes the messages of a page that still wait in their places.
func (q *queue) RemoveWaiting(ctx context.Context, w stores.Write[[]ticket]) error {
	_, err := operate(ctx, q, w, func(ctx context.Context, named []ticket) (struct{}, error) {
		for _, t := range named {
			stored, found, err := actor.Get[ticket](ctx, q.storage, q.ticketKey(t))
			if found && !q.taken[t.Number] {
				err = cmp.Or(err, q.removeMessages(ctx, stored))
			}
			if err != nil {
				return struct{}{}, err
			}
		}
		return struct{}{}, nil
	})
	return err
}

func visitPages(ctx context.Context, q actor.Ref, id string, visit func(waitingPage) error) error {
	for s := (waitingSelection{ID: id}); ; {
		var page waitingPage
		if err := stores.Read(ctx, q, "ListWaiting", s, &page); err != nil || page.IsLast {
			return err
		}
		if len(page.Messages) > 0 {
			if err := visit(page); err != nil {
				return err
			}
		}
		s = page.Next
	}
}

// VisitWaiting visits the messages that wait in a queue: all, or those with an ID.
func VisitWaiting(ctx context.Context, q actor.Ref, id string,
	visit func(AsideMessage) error) error {
	return visitPages(ctx, q, id, func(page waitingPage) error {
		for _, m := range page.Messages {
			if err := visit(m); err != nil {
				return err
			}
		}
		return nil
	})
}

// Resend moves the messages of VisitWaiting to another queue, and counts them. That queue gets them
// first, so an interruption may duplicate some but never loses one.
//
// The caller makes both calls. If one queue called the other, whoever may use it could reach all.
func Resend(ctx context.Context, from, to actor.Ref, id string) (count int, _ error) {
	err := visitPages(ctx, from, id, func(page waitingPage) error {
		letters := make([]Posting, len(page.Messages))
		for i, m := range page.Messages {
			letters[i].Message = m.Message
		}
		if err := stores.Change(ctx, to, "SendDead", letters, nil); err != nil {
			return err
		}
		count += len(letters)
		return stores.Change(ctx, from, "RemoveWaiting", page.Tickets, nil)
	})
	return count, err
}
