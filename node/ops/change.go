package ops

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/ringfence/ringfence/actor/host"
	"github.com/ringfence/ringfence/transport"
)

// DeleteRequest asks to delete all data of an object.
type DeleteRequest struct {
	Object   string `json:"object"`
	Unserved bool   `json:"unserved,omitempty"` // only if the owner does not know its class
}

// TicketRequest asks the owner of an object for a host.Ticket. Both are in msgpack.
type TicketRequest struct {
	Object string        `msgpack:"object"`
	Life   time.Duration `msgpack:"life"` // at most transport.MaxAttemptTimeout
}

// ChangeRequest asks the owner of an object for a host.Change, in msgpack. The response is the
// host.Outcome.
type ChangeRequest struct {
	Object   string      `msgpack:"object"`
	Ticket   host.Ticket `msgpack:"ticket"`
	Delete   bool        `msgpack:"delete,omitempty"`   // first delete all
	Unserved bool        `msgpack:"unserved,omitempty"` // see DeleteRequest
	Line     []byte      `msgpack:"line,omitempty"`     // then store this line of an export

	Pause     bool  `msgpack:"pause,omitempty"` // see host.Change
	Resume    bool  `msgpack:"resume,omitempty"`
	HoldSince int64 `msgpack:"hold_since,omitempty"`

	RunSchedule string `msgpack:"run_schedule,omitempty"` // see host.Change
	RunAlarm    bool   `msgpack:"run_alarm,omitempty"`

	RunFailedAlarm  bool `msgpack:"run_failed_alarm,omitempty"` // see host.Change
	DropFailedAlarm bool `msgpack:"drop_failed_alarm,omitempty"`

	// See host.Content. With Hold, Alarm is the object's alarm in JSON, if it has one.
	Import    string `msgpack:"import,omitempty"`
	Announced bool   `msgpack:"announced,omitempty"`
	Hold      bool   `msgpack:"hold,omitempty"`
	Alarm     []byte `msgpack:"alarm,omitempty"`
	OnlyHeld  bool   `msgpack:"only_held,omitempty"`
	// Schedules and Messages count those of the object's earlier lines.
	Schedules int `msgpack:"schedules,omitempty"`
	Messages  int `msgpack:"messages,omitempty"`
}

// Change returns what the request asks for.
func (q *ChangeRequest) Change() (*host.Change, error) {
	if q.RunSchedule != "" {
		return &host.Change{Ticket: q.Ticket, RunSchedule: q.RunSchedule}, nil
	}
	if q.RunAlarm {
		return &host.Change{Ticket: q.Ticket, RunAlarm: true}, nil
	}
	if q.RunFailedAlarm {
		return &host.Change{Ticket: q.Ticket, RunFailedAlarm: true}, nil
	}
	if q.DropFailedAlarm {
		return &host.Change{Ticket: q.Ticket, DropFailedAlarm: true}, nil
	}
	if q.Pause || q.Resume {
		return &host.Change{Ticket: q.Ticket, Pause: q.Pause, Resume: q.Resume,
			HoldSince: q.HoldSince}, nil
	}
	change := &host.Change{Ticket: q.Ticket, Delete: q.Delete}
	if q.Delete && q.Line == nil {
		return change, nil
	}
	e, err := DecodeExported(q.Line)
	if err != nil {
		return nil, err
	}
	if e.Object != q.Object {
		return nil, fmt.Errorf("the line is for object %.100q, not %.100q", e.Object, q.Object)
	}
	if q.Alarm != nil {
		if err := json.Unmarshal(q.Alarm, &e.Alarm); err != nil {
			return nil, fmt.Errorf("the alarm is invalid: %w", err)
		}
	}
	c, err := e.Content()
	if err != nil {
		return nil, err
	}
	c.Import = q.Import
	c.Announced = q.Announced
	c.Hold = q.Hold
	c.OnlyHeld = q.OnlyHeld
	c.Work.SchedulesBefore, c.Work.MessagesBefore = q.Schedules, q.Messages
	change.Content, change.HoldSince = c, q.HoldSince
	return change, nil
}

// Errors of a change. After any other than ErrMayHaveRun, it has not taken effect and never will.
var (
	ErrMayHaveRun = errors.New("the change may have run")
	ErrNotEmpty   = errors.New("the object is not empty")
	ErrInUse      = errors.New("the object is in use: it can be changed only when it is idle")

	ErrNoFailedAlarm = errors.New("the object has no failed alarm; inspect shows its alarm")
)

// Delete deletes all data of an object.
func (c *Client) Delete(ctx context.Context, q DeleteRequest) error {
	return c.Change(ctx, ChangeRequest{Object: q.Object, Delete: true, Unserved: q.Unserved})
}

// Change makes a change, at most once. It gets the tickets itself.
func (c *Client) Change(ctx context.Context, q ChangeRequest) error {
	ch := changer{c: c, q: q}
	ctx, cancel := c.limitTime(ctx)
	defer cancel()
	ch.end, _ = ctx.Deadline()
	err := c.retry(ctx, ch.attempt)
	if err != nil && errors.Is(ctx.Err(), context.Canceled) { // no node is to blame
		err = context.Cause(ctx)
	}
	switch {
	case err != nil && ch.doubt:
		return fmt.Errorf("%w: %w", ErrMayHaveRun, err)
	case err != nil && ch.inUse:
		return ErrInUse
	}
	return err
}

// changer is the state of one change between its attempts.
type changer struct {
	c   *Client
	q   ChangeRequest
	end time.Time // when the sender gives up; zero: not known

	server string // of the last attempt
	// doubt: the change was sent with q.Ticket, and no response has said how it ended. It keeps
	// that ticket until one does. With a new ticket it could take effect twice.
	doubt bool
	inUse bool // the last outcome was host.InUse
}

// leastLife is the life below which a ticket is not worth a further attempt. The sender would give
// up while it runs, and could not say what became of it.
const leastLife = 250 * time.Millisecond

var errNoTime = errors.New("the time is up")

func (ch *changer) attempt(ctx context.Context, server string) error {
	again := ch.server != "" || ch.q.Ticket != host.Ticket{}
	ch.server = server
	doubted := ch.doubt
	if !doubted {
		if err := ch.getTicket(ctx, again); err != nil {
			return err
		}
	}
	body, err := msgpack.Marshal(&ch.q)
	if err != nil {
		return transport.Final(err)
	}
	ch.doubt = true
	b, err := ch.c.sender.Request(ctx, server, "change", body)
	if e, ok := transport.Answer(err); ok && !Passes(err) {
		ch.doubt, ch.inUse = doubted, false
		return transport.Final(e)
	}
	if err != nil {
		return err
	}
	ch.doubt, ch.inUse = false, host.Outcome(b) == host.InUse
	switch host.Outcome(b) {
	case host.Done:
		return nil
	case host.NotEmpty:
		return transport.Final(ErrNotEmpty)
	case host.NoFailedAlarm:
		return transport.Final(ErrNoFailedAlarm)
	case host.Void, host.InUse:
		return transport.Refuse(transport.CodeBusy, "the owner could not make the change in time")
	}
	ch.doubt = true
	return transport.Final(errors.New("the response was lost, and the owner no longer knows"))
}

// getTicket gets a ticket that ends before the sender gives up, so that nothing begins after that.
// It also ends before the node's patience does, so that the owner can say that nothing has run.
func (ch *changer) getTicket(ctx context.Context, again bool) error {
	life := transport.AttemptTimeout(ctx) * 3 / 4
	if !ch.end.IsZero() {
		if life = min(life, time.Until(ch.end)*3/4); life <= 0 || again && life < leastLife {
			return errNoTime
		}
	}
	body, err := msgpack.Marshal(TicketRequest{ch.q.Object, life})
	if err != nil {
		return transport.Final(err)
	}
	b, err := ch.c.sender.Request(ctx, ch.server, "ticket", body)
	switch {
	case err != nil:
		return err
	case ctx.Err() != nil:
		return ctx.Err()
	case !ch.end.IsZero() && time.Until(ch.end) < life: // the ticket was long on its way
		return errNoTime
	}
	return unreadable("ticket", transport.DecodeBody(b, &ch.q.Ticket))
}
