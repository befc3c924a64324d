package program

import (
	"time"

	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/workers/email"
)

// The handlers that an Event can run.
const (
	Scheduled = "scheduled"
	Queue     = "queue"
	Workflow  = "workflow"
	Email     = "email"
)

// EventTime bounds an Event without a Pass, including its promises of waitUntil.
const EventTime = 15 * time.Minute

// Event is one run of a cron trigger, one batch of a queue, one pass of a workflow, or one email.
type Event struct {
	Handler string
	Name    string // the cron expression, the queue, the workflow or the recipient
	Origin  string // who starts it, for tail
	// Lease is that of the owner for which the handler acts, or nil. Nothing leaves the handler
	// unless it is valid.
	Lease seam.Lease

	Time time.Time // for which the trigger fires

	Messages []Delivery
	Backlog  Backlog // without Messages

	Pass *Pass

	Email *email.Incoming
}

// Message is a message of a queue. Queues store it, so the tags never change.
type Message struct {
	ID   string `json:"id"`
	Sent int64  `json:"sent"` // milliseconds since 1970
	Type string `json:"type"`
	Text string `json:"text,omitempty"` // the body for the types "json" and "text"
	Data []byte `json:"data,omitempty"` // the body for the types "bytes" and "v8"

	Trace []byte `json:"trace,omitempty"` // the sender's tracing.Context, encoded
}

// Size returns the length of the body in bytes.
func (m *Message) Size() int { return len(m.Text) + len(m.Data) }

// Delivery is a message in a batch.
type Delivery struct {
	Message
	Attempts int // including this one
}

// Backlog sums up the messages of a queue.
type Backlog struct {
	Count  int   `json:"count"`
	Bytes  int   `json:"bytes"`
	Oldest int64 `json:"oldest"` // when the next message to be delivered was sent; 0: none
}

// Decision is a call of ack or retry.
type Decision struct {
	Retry bool
	Delay int // seconds; negative: the consumer's retry_delay
}

// Outcome says how an Event has ended.
type Outcome struct {
	// Failure is an exception of the Worker's code, or a limit that it has passed.
	Failure   error
	Decisions map[int]Decision // by the index of the message
	NoRetry   bool             // the handler has called controller.noRetry
	// IsCrowded says that Failure is the end of an isolate in which no instance stood out, or for
	// which the memory budget had no room.
	IsCrowded bool
	// IsTransient says that Failure is an error of the system that the code has not caught.
	IsTransient bool
	// Rejection is set if the handler email has called setReject, and has not failed.
	Rejection *email.Rejection
}
