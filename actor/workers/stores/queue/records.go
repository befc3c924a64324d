package queue

import (
	"cmp"
	"context"
	"fmt"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// records are the stored messages of a queue. actor/host/README.md has the format.
type records struct {
	storage *actor.Storage
	prefix  string // of all keys
	head    head
	notes   notes
	taken   map[uint64]bool // the numbers of the tickets in running batches
	// floor is a key before which all tickets are taken. Without it, each listing would step over
	// the tombstones of all delivered messages.
	floor string
	// asideFloor does the same for messages that are set aside: all have higher numbers.
	asideFloor uint64
}

// head counts the messages that have tickets.
type head struct {
	Last  uint64 `json:"last"` // the number of the newest message
	Count int    `json:"count"`
	Bytes int    `json:"bytes"`
}

// notes are stored in a record of their own, beside the head.
type notes struct {
	Paused bool `json:"paused,omitempty"`

	Aside      int `json:"aside,omitempty"` // messages that are set aside
	AsideBytes int `json:"asideBytes,omitempty"`
	// The ID and the cause of the oldest, for doctor.
	FirstAside string `json:"firstAside,omitempty"`
	FirstCause string `json:"firstCause,omitempty"`
}

// ticket is a message's place in the order of delivery. A retry moves it, and not the body.
type ticket struct {
	Due      int64  `json:"due"` // milliseconds since 1970
	Number   uint64 `json:"number"`
	Sent     int64  `json:"sent"`
	Size     int    `json:"size"`
	Attempts int    `json:"attempts,omitempty"` // deliveries that have begun
	// Failures counts the deliveries that the consumer has failed or retried. Only these use up
	// max_retries. Otherwise a crash could give up a message that no handler has seen.
	Failures int `json:"failures,omitempty"`
	// Rested is the count of interruptions after which the message has last stepped back.
	Rested int `json:"rested,omitempty"`
}

// countInterruptions is valid while no batch has the ticket.
func (t ticket) countInterruptions() int { return t.Attempts - t.Failures }

func (t ticket) isSuspect() bool { return t.countInterruptions() >= suspectAfter }

const (
	headKey    = "head"
	notesKey   = "head/notes"
	copyPrefix = "copy/" // see trigger.Process.SkipCopied
)

func (r *records) load(ctx context.Context) error {
	r.taken = map[uint64]bool{}
	if _, err := r.storage.Get(ctx, r.headKey(), &r.head); err != nil {
		return err
	}
	_, err := r.storage.Get(ctx, r.prefix+notesKey, &r.notes)
	return err
}

func (r *records) saveNotes(ctx context.Context, n notes) error {
	if n == r.notes {
		return nil
	}
	err := r.storage.Put(ctx, r.prefix+notesKey, n)
	if err == nil {
		r.notes = n
	}
	return err
}

// countAll counts the messages and their bytes, including those that are set aside.
func (r *records) countAll() (messages, bytes int) {
	return r.head.Count + r.notes.Aside, r.head.Bytes + r.notes.AsideBytes
}

// removeAll takes the same time for any backlog. It also removes the ledger and the schedule.
func (r *records) removeAll(ctx context.Context) error {
	if err := r.storage.DeleteAll(ctx); err != nil {
		return err
	}
	paused := r.notes.Paused
	r.head = head{Last: r.head.Last}
	r.notes = notes{}
	r.taken = map[uint64]bool{}
	r.floor = ""
	return cmp.Or(r.storage.Put(ctx, r.headKey(), r.head), r.saveNotes(ctx, notes{Paused: paused}))
}

func (r *records) headKey() string { return r.prefix + headKey }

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

// takeTickets hides tickets from listFirst. They keep their places in storage, so a new owner
// delivers them again at once.
func (r *records) takeTickets(all []ticket) {
	for _, t := range all {
		r.taken[t.Number] = true
	}
}

// releaseTickets undoes takeTickets. Call saveTicket for each one that stays in its place.
func (r *records) releaseTickets(all []ticket) {
	for _, t := range all {
		delete(r.taken, t.Number)
	}
}

// listFirst returns the first tickets in the order of delivery, without those that are taken.
func (r *records) listFirst(ctx context.Context, limit int) (first []ticket, _ error) {
	limit = min(limit, r.head.Count-len(r.taken))
	for start, skipped := r.floor, 0; len(first) < limit; {
		page, err := r.listFrom(ctx, start, limit-len(first)+skipped)
		if err != nil || len(page) == 0 {
			return first, err
		}
		for _, t := range page {
			if r.taken[t.Number] {
				skipped++
			} else if len(first) < limit {
				first = append(first, t)
			}
		}
		start = r.ticketKey(page[len(page)-1]) + "\x00"
		if len(first) > 0 {
			r.floor = r.ticketKey(first[0])
		}
	}
	return first, nil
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
