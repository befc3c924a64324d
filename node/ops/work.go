package ops

import (
	"context"
	"fmt"
	"time"

	"github.com/ringfence/ringfence/actor/host/post"
	"github.com/ringfence/ringfence/node/admin/value"
	"github.com/ringfence/ringfence/transport"
)

// Bounds of the schedules, of the messages and of the facets that one inspection lists.
const (
	InspectDefault = 20
	InspectMax     = 1000
)

// InspectRequest asks what the cluster knows of one object.
type InspectRequest struct {
	Object string `json:"object"`          // Class/Key
	Limit  int    `json:"limit,omitempty"` // 0: InspectDefault
	// Facet selects the facet whose sizes and facets the response has instead of the object's.
	Facet FacetPath `json:"facet,omitempty"`
	// FacetCursor continues the list of facets after an earlier response.
	FacetCursor string `json:"facet_cursor,omitempty"`
	MayCopy
}

// InspectedWork is the part of an Inspection about what waits. Its lists begin with what fails, and
// may be shorter than their counts.
type InspectedWork struct {
	Schedules        []InspectedSchedule `json:"schedules,omitempty"`
	ScheduleCount    int                 `json:"schedule_count,omitempty"`
	SchedulesFailing int                 `json:"schedules_failing,omitempty"`
	Messages         []InspectedMessage  `json:"messages,omitempty"` // that the object has sent
	MessageCount     int                 `json:"message_count,omitempty"`
	MessagesFailing  int                 `json:"messages_failing,omitempty"`
	Expiry           time.Time           `json:"expiry,omitzero"`
	Indexes          []InspectedIndex    `json:"indexes,omitempty"`
	// Held says that schedules, messages and expiry are held back, as during an import.
	Held bool `json:"held,omitempty"`
	// HeldSince is when the lost time began, if the object is held until it is resumed.
	HeldSince time.Time `json:"held_since,omitzero"`
	// HeldCopy says that it is a copy from rewind --as, which resume releases only by its name.
	HeldCopy bool `json:"held_copy,omitempty"`
}

// Attempts says how work has failed.
type Attempts struct {
	Tries     int       `json:"tries"`          // that have failed in a row
	Since     time.Time `json:"since,omitzero"` // the first of them
	Next      time.Time `json:"next,omitzero"`  // the next try, or the next run of a schedule
	LastError string    `json:"last_error,omitempty"`
}

// InspectedSchedule is one schedule. A cron whose last run has ended with a named error has a
// LastError and no Tries.
type InspectedSchedule struct {
	Name   value.Text `json:"name"`
	Method string     `json:"method"`
	Cron   string     `json:"cron,omitempty"`
	Zone   string     `json:"zone,omitempty"`
	Attempts
}

// InspectedMessage is a message that has no result yet.
type InspectedMessage struct {
	ID      string     `json:"id"`
	To      string     `json:"to"` // Class/Key
	Method  string     `json:"method"`
	ReplyTo string     `json:"reply_to,omitempty"` // the sender's method that gets the result
	Tag     value.Text `json:"tag,omitempty"`
	// Behind is the ID of an earlier message to the same receiver that fails, and holds this one
	// up.
	Behind string `json:"behind,omitempty"`
	Attempts
}

// InspectedIndex is an object's entry in one index.
type InspectedIndex struct {
	Index string      `json:"index"`
	By    value.Value `json:"by"`
	Value value.Value `json:"value,omitempty"`
}

// InspectWith is Inspect with a limit.
func (c *Client) InspectWith(ctx context.Context, q InspectRequest) (*Inspection, error) {
	return askJSON[Inspection](ctx, c, "inspect", &q)
}

// FailingTime is how long work must have been failing before a Checkup has it. A stuck run is
// there at once.
const FailingTime = 10 * time.Minute

// FailingWork is work of one sort that has been failing for FailingTime.
type FailingWork struct {
	Kind  string `json:"kind"`  // such as schedule, message, autostart or flow
	Class string `json:"class"` // of messages: that of their senders
	// Sort tells the work of one kind and class apart. It is the method; of messages, the class of
	// their receivers.
	Sort   string        `json:"sort,omitempty"`
	Count  int           `json:"count"`
	Oldest []FailingItem `json:"oldest"` // some of them
	// Reason is set if the work needs another remedy than most of its kind: "stuck" for a run,
	// "newer-state" or "constructor" for a schedule.
	Reason string `json:"reason,omitempty"`
}

// FailingItem is one piece of FailingWork.
type FailingItem struct {
	Object string `json:"object"`
	Name   string `json:"name,omitempty"` // of a message: its ID
	Method string `json:"method,omitempty"`
	To     string `json:"to,omitempty"` // the receiver of a message
	Attempts
}

// DropRequest asks to remove a waiting message. If there is none with the ID, the request fails
// with transport.CodeGone. IDs are never used again, so a repeated request drops no other message.
type DropRequest struct {
	Object  string `json:"object"`            // the sender
	Message string `json:"message"`           // InspectedMessage.ID
	DryRun  bool   `json:"dry_run,omitempty"` // only find the message

	// To is a receiver, in place of Message. The request then drops the newest messages to it, and
	// its response is a DroppedAll.
	To string `json:"to,omitempty"`
}

// CheckMessageID says why a text cannot be the ID of a message.
func CheckMessageID(id string) error {
	_, err := post.ParseNumber(id)
	return err
}

// Dropped is the response to a DropRequest.
type Dropped struct {
	Object  string `json:"object"`
	Message string `json:"message"`
	To      string `json:"to"`
	Method  string `json:"method"`
	ReplyTo string `json:"reply_to,omitempty"` // the sender's method that gets the error "dropped"
}

// Drop removes a waiting message. After any error but ErrMayHaveRun, it has dropped nothing.
//
// It looks for the message first. Otherwise a request that is repeated after a lost response could
// not be told from one with a wrong ID, and the command would deny what it has done.
func (c *Client) Drop(ctx context.Context, object, message string) (*Dropped, error) {
	ctx, cancel := c.limitTime(ctx)
	defer cancel()
	q := DropRequest{Object: object, Message: message, DryRun: true}
	if _, err := askJSON[Dropped](ctx, c, "drop", &q); err != nil {
		return nil, err
	}
	q.DryRun = false
	out, err := askJSON[Dropped](ctx, c, "drop", &q)
	switch {
	case err == nil:
		return out, nil
	case transport.CodeOf(err) == transport.CodeGone:
		return nil, fmt.Errorf("%w: the message no longer waits; either it was dropped and the "+
			"response was lost, or it has just been delivered", ErrMayHaveRun)
	}
	return nil, fmt.Errorf("%w: %v; run inspect to see whether the message still waits",
		ErrMayHaveRun, err)
}

// DroppedAll is the response to a DropRequest with To.
type DroppedAll struct {
	Object  string `json:"object"`
	To      string `json:"to"`
	Dropped int    `json:"dropped"`
	Left    int    `json:"left"` // messages to that receiver that still wait
}

// DropAll removes all waiting messages of an object to one receiver. After any error but
// ErrMayHaveRun, it has dropped nothing. The count lacks those of a response that was lost.
func (c *Client) DropAll(ctx context.Context, object, to string) (*DroppedAll, error) {
	q := DropRequest{Object: object, To: to, DryRun: true}
	all, err := askJSON[DroppedAll](ctx, c, "drop", &q)
	switch {
	case err != nil:
		return nil, err
	case all.Left == 0:
		return nil, fmt.Errorf("cannot drop the messages of %s to %s: none waits; inspect shows "+
			"those that do", object, to)
	}
	// The bound ends the race with a sender that goes on sending.
	most := all.Left + 10*post.MaxWaiting
	for q.DryRun = false; all.Left > 0 && all.Dropped < most; {
		part, err := askJSON[DroppedAll](ctx, c, "drop", &q)
		if err != nil {
			return nil, fmt.Errorf("%w: %v; %d or more are dropped, and inspect shows those that "+
				"still wait", ErrMayHaveRun, err, all.Dropped)
		}
		all.Dropped, all.Left = all.Dropped+part.Dropped, part.Left
		if part.Dropped == 0 {
			break
		}
	}
	return all, nil
}
