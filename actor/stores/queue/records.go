package queue

import (
	"context"
	"fmt"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/js/program"
)

// records are the stored messages of a queue. ../README.md has the format.
type records struct {
	storage *actor.Storage
	prefix  string // of all keys
	head    head
	// floor is a key before which there is no ticket. Without it, each listing would step over the
	// tombstones of all delivered messages.
	floor string
}

type head struct {
	Last  uint64 `json:"last"` // the number of the newest message
	Count int    `json:"count"`
	Bytes int    `json:"bytes"`
}

// ticket is a message's place in the order of delivery. A retry moves it, and not the body.
type ticket struct {
	Due      int64  `json:"due"` // milliseconds since 1970
	Number   uint64 `json:"number"`
	Sent     int64  `json:"sent"`
	Size     int    `json:"size"`
	Attempts int    `json:"attempts,omitempty"` // deliveries that have begun
	// Failures counts the deliveries that the consumer has failed or retried. Only these use up
	// max_retries. Otherwise a crash could drop a message that no handler has seen.
	Failures int `json:"failures,omitempty"`
}

func (r *records) headKey() string { return r.prefix + "head" }

func (r *records) messageKey(t ticket) string {
	return fmt.Sprintf("%sm/%016x", r.prefix, t.Number)
}

func (r *records) ticketKey(t ticket) string {
	return fmt.Sprintf("%st/%016x/%016x", r.prefix, t.Due, t.Number)
}

func (r *records) addMessages(ctx context.Context, all []Posting, now int64) error {
	h, entries := r.head, map[string]any{}
	for _, m := range all {
		h = head{h.Last + 1, h.Count + 1, h.Bytes + m.Size()}
		t := ticket{Due: now + int64(m.Delay)*1000, Number: h.Last, Sent: m.Sent, Size: m.Size()}
		key := r.ticketKey(t)
		entries[r.messageKey(t)], entries[key], r.floor = m.Message, t, min(r.floor, key)
	}
	entries[r.headKey()] = h
	if err := r.storage.PutMany(ctx, entries); err != nil {
		return err
	}
	r.head = h
	return nil
}

func (r *records) readMessage(ctx context.Context, t ticket) (program.Message, error) {
	m, found, err := actor.Get[program.Message](ctx, r.storage, r.messageKey(t))
	if err == nil && !found {
		err = fmt.Errorf("the key %s is missing", r.messageKey(t))
	}
	return m, err
}

func (r *records) removeMessages(ctx context.Context, all ...ticket) error {
	for _, t := range all {
		if _, err := r.storage.Delete(ctx, r.messageKey(t), r.ticketKey(t)); err != nil {
			return err
		}
		r.head.Count--
		r.head.Bytes -= t.Size
	}
	return r.storage.Put(ctx, r.headKey(), r.head)
}

func (r *records) saveTicket(ctx context.Context, t ticket) error {
	key := r.ticketKey(t)
	r.floor = min(r.floor, key)
	return r.storage.Put(ctx, key, t)
}

func (r *records) moveTickets(ctx context.Context, due int64, all ...ticket) error {
	for _, t := range all {
		if _, err := r.storage.Delete(ctx, r.ticketKey(t)); err != nil {
			return err
		}
		t.Due = due
		if err := r.saveTicket(ctx, t); err != nil {
			return err
		}
	}
	return nil
}

// listFirst returns the first tickets in the order of delivery.
func (r *records) listFirst(ctx context.Context, limit int) ([]ticket, error) {
	if r.head.Count == 0 {
		return nil, nil
	}
	all, err := r.listFrom(ctx, r.floor, min(limit, r.head.Count))
	if len(all) > 0 {
		r.floor = r.ticketKey(all[0])
	}
	return all, err
}

func (r *records) listFrom(ctx context.Context, start string, limit int) ([]ticket, error) {
	entries, err := r.storage.List(ctx,
		actor.ListOptions{Prefix: r.prefix + "t/", Start: start, Limit: limit})
	all := make([]ticket, len(entries))
	for i, e := range entries {
		if err := e.Decode(&all[i]); err != nil {
			return nil, err
		}
	}
	return all, err
}

// pullIn makes tickets due that are so far ahead that only a wrong clock can have written them.
func (r *records) pullIn(ctx context.Context, now int64) error {
	far, err := r.listFrom(ctx, r.ticketKey(ticket{Due: now + 2*maxDelay.Milliseconds()}), maxBatch)
	if err != nil {
		return err
	}
	return r.moveTickets(ctx, now, far...)
}
