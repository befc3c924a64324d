package transport

import "time"

// RequestRewind names the request that puts one object back. Its bodies are JSON.
//
// A rewind outlasts a request, so its sender asks again and again. The first response has a ticket,
// and changes nothing. A request with that ticket begins the rewind, or tells how far it is. So
// each request may be lost, repeated or late.
const RequestRewind = "rewind"

// RewindRequest is the body of RequestRewind.
type RewindRequest struct {
	Object string `json:"object"`       // Class/Key
	At     string `json:"at"`           // the name of a moment, a time, or a duration ago
	As     string `json:"as,omitempty"` // the key of an empty object of the class, to fill instead
	// WaitedMillis is how long ago the sender has first asked. A duration counts from then.
	WaitedMillis int64  `json:"waited_ms,omitempty"`
	DryRun       bool   `json:"dry_run,omitempty"` // only find the moment
	Ticket       string `json:"ticket,omitempty"`  // of an earlier response; it names the moment
	Cancel       bool   `json:"cancel,omitempty"`  // give up, unless the object is closed already
}

// RewindState says how far a rewind is. The texts are sent between programs, so they never change.
type RewindState string

// The states. The sender asks again until it gets one of the last four.
const (
	RewindFound    RewindState = "found"    // the moment is found; without DryRun there is a ticket
	RewindWaiting  RewindState = "waiting"  // for another rewind on the node
	RewindDraining RewindState = "draining" // until the selected version has finished its work
	RewindReading  RewindState = "reading"  // the backup
	RewindClosing  RewindState = "closing"  // until events have ended, and a moment is the undo
	RewindWriting  RewindState = "writing"
	RewindStuck    RewindState = "stuck" // the object is closed; the owner keeps trying

	RewindDone    RewindState = "done"
	RewindVoid    RewindState = "void"    // the ticket has ended unused: ask without it
	RewindFailed  RewindState = "failed"  // the object is open, and has its data
	RewindUnknown RewindState = "unknown" // another command has taken over, or nobody remembers
)

// RewindResponse is the response to a RewindRequest.
type RewindResponse struct {
	State  RewindState `json:"state"`
	Object string      `json:"object"` // that is changed
	Moment string      `json:"moment,omitempty"`
	Time   time.Time   `json:"time,omitzero"` // of the moment; only in the response that finds it
	Ticket string      `json:"ticket,omitempty"`
	Done   int64       `json:"done,omitempty"`  // how far reading or writing is,
	Total  int64       `json:"total,omitempty"` // of this much
	Undo   string      `json:"undo,omitempty"`  // a moment with what the object had before
	Empty  bool        `json:"empty,omitempty"` // the object had no data at the moment
	Notes  []string    `json:"notes,omitempty"` // about the backup, such as damaged files
	Error  string      `json:"error,omitempty"`
}
