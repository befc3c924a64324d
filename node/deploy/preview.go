package deploy

import (
	"context"
	"encoding/json"
	"errors"
	"time"
)

// ErrNoPreview is the error of all that needs a preview, while there is none.
var ErrNoPreview = errors.New("no preview runs on this node; start one")

// Previewer runs code that is not deployed, on copies of the cluster's objects. Nothing that a
// preview does changes the cluster's data. Each node with --workers has one Previewer, and that has
// one preview at most. It is safe for concurrent use.
type Previewer interface {
	// Start starts the preview with this code, or updates it. The copies stay across updates of the
	// same Worker. After an error, a preview that ran keeps its code.
	Start(ctx context.Context, u *Upload) (*PreviewInfo, error)
	// Info returns nil if there is no preview.
	Info() *PreviewInfo
	// Fetch sends a request to the Worker.
	Fetch(ctx context.Context, r PreviewRequest) (*PreviewResponse, error)
	// Call calls an object of any class, also of one without a binding. class is the name in the
	// cluster. An empty arg passes no argument.
	Call(ctx context.Context, class, key, method string,
		arg json.RawMessage) (json.RawMessage, error)
	// Open opens a WebSocket to the Worker. Its messages and its end are events.
	Open(ctx context.Context, path string) (socket int, err error)
	Send(socket int, text string) error
	CloseSocket(socket int)
	// Events returns the newest events with a number above after, oldest first. Numbers keep rising
	// from one preview to the next, and the events of one stay until the next starts.
	Events(after int) []PreviewEvent
	// Stop ends the preview, if there is one, and removes its copies.
	Stop()
}

// PreviewInfo describes a preview that runs.
type PreviewInfo struct {
	Worker  string    `json:"worker"`
	Classes []string  `json:"classes"` // names in the cluster; those of bound Workers are last
	Ends    time.Time `json:"ends"`
}

// PreviewRequest is a request to the Worker of a preview.
type PreviewRequest struct {
	Method  string      `json:"method"` // empty: GET
	Path    string      `json:"path"`   // from "/" on, with the query
	Headers [][2]string `json:"headers,omitempty"`
	Body    string      `json:"body,omitempty"`
}

// PreviewResponse is the Worker's answer. Redirects are not followed.
type PreviewResponse struct {
	Status  int         `json:"status"`
	Headers [][2]string `json:"headers"`
	Body    string      `json:"body"`             // bytes that are not UTF-8 are replaced
	Binary  bool        `json:"binary,omitempty"` // some were
	Cut     bool        `json:"cut,omitempty"`    // the body was longer, or has not ended in time
}

// The kinds of a PreviewEvent.
const (
	PreviewLog     = "log"     // a line of console
	PreviewError   = "error"   // an event has failed
	PreviewMessage = "message" // from a socket
	PreviewClose   = "close"   // of a socket; Text has the code and the reason
	PreviewEnd     = "end"     // of the preview; Text says why
)

// PreviewEvent is something that has happened in a preview.
type PreviewEvent struct {
	Number int       `json:"number"` // from 1 on
	Time   time.Time `json:"time"`
	Kind   string    `json:"kind"`
	Level  string    `json:"level,omitempty"`  // of a log line: DEBUG, INFO, WARN or ERROR
	Object string    `json:"object,omitempty"` // Class/key, if it is known
	Socket int       `json:"socket,omitempty"`
	Text   string    `json:"text"`
}
