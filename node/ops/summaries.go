package ops

import (
	"context"
	"encoding/json"
	"time"
)

// SummariesMax is how many objects a SummariesRequest may name.
const SummariesMax = 100

// SummariesRequest asks for the size, the alarm and the last error of objects.
type SummariesRequest struct {
	Objects []string `json:"objects"` // each Class/Key
}

// Summaries is the response to a SummariesRequest.
type Summaries struct {
	// Summaries are by Class/Key. An object is missing if its owner does not answer, or if
	// Authorize does not let the caller inspect it.
	Summaries map[string]*Summary `json:"summaries"`
}

// Summary is the part of an Inspection that takes little work, however large the object is.
type Summary struct {
	Keys      int          `json:"keys"`
	Bytes     int64        `json:"bytes"`              // of keys and values
	Partial   bool         `json:"partial,omitempty"`  // it has more: Keys and Bytes are too low
	Database  int64        `json:"database,omitempty"` // bytes of its and its facets' SQL databases
	Alarm     *Alarm       `json:"alarm,omitempty"`
	AlarmHeld bool         `json:"alarm_held,omitempty"` // it does not fire until its import ends
	LastError *FailedEvent `json:"last_error,omitempty"`
	HeldCopy  bool         `json:"held_copy,omitempty"` // see InspectedWork
}

// FailedEvent is an event that has failed. The fields are those of its record in the tail.
type FailedEvent struct {
	At      time.Time `json:"at"`
	Kind    string    `json:"kind"`
	Method  string    `json:"method"`
	Outcome string    `json:"outcome"`
	Code    string    `json:"code"`
	Error   string    `json:"error"`             // truncated if it is long
	Retried bool      `json:"retried,omitempty"` // see tail.Record
}

// FailingRequest asks for the objects of which the nodes remember errors of the last hour.
type FailingRequest struct {
	Class string `json:"class,omitempty"` // empty: all
}

// Failing is the response to a FailingRequest.
type Failing struct {
	Objects []FailingObject `json:"objects"`        // the gravest first, and of those the newest
	More    bool            `json:"more,omitempty"` // others are left out
	// Silent are the nodes whose errors are missing: they do not answer.
	Silent []string `json:"silent,omitempty"`
}

// FailingObject is an object with recent errors.
type FailingObject struct {
	Object  string      `json:"object"` // Class/Key
	Errors  int         `json:"errors"`
	Gravest FailedEvent `json:"gravest"` // the newest of its gravest errors
	// OfWorker says that Object is no object, but a Worker with a path, a queue or a cron trigger.
	OfWorker bool `json:"of_worker,omitempty"`
}

// SQLRequest asks to read the database of an object with a query.
type SQLRequest struct {
	Object string    `json:"object"`
	Facet  FacetPath `json:"facet,omitempty"`
	Query  string    `json:"query"`
	MayCopy
}

// Rows is the response to an SQLRequest.
type Rows struct {
	Columns []string            `json:"columns"`
	Rows    [][]json.RawMessage `json:"rows"`             // in the form of an export
	More    bool                `json:"more,omitempty"`   // further rows are left out
	Cut     bool                `json:"cut,omitempty"`    // long values were truncated
	Copied  bool                `json:"copied,omitempty"` // the shard has no owner: a copy was read
}

// Summaries returns the summaries of up to SummariesMax objects.
func (c *Client) Summaries(ctx context.Context, objects []string) (*Summaries, error) {
	return askJSON[Summaries](ctx, c, "summaries", &SummariesRequest{Objects: objects})
}
