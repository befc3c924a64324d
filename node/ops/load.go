package ops

import "time"

// Crowded is an object whose events wait long, or that refuses calls, right now.
type Crowded struct {
	Object   string        `json:"object"`
	Method   string        `json:"method,omitempty"`  // has the most work waiting
	Cost     time.Duration `json:"cost_ns,omitempty"` // of one event of that method
	Calls    int           `json:"calls"`             // that wait
	Messages int           `json:"messages"`          // that wait
	Delay    time.Duration `json:"delay_ns"`          // of the oldest call
	Refused  int           `json:"refused"`           // calls, since the overload began
}

// CPUQueue describes the events of a node that wait for a CPU.
type CPUQueue struct {
	Waiting int           `json:"waiting"`
	Delay   time.Duration `json:"delay_ns"`         // of the oldest
	Refused int           `json:"refused"`          // calls, since the shortage began
	Method  string        `json:"method,omitempty"` // Class.Method with the most events waiting
}

// Backlog is work of one class that could begin on a node, and waits for its turn.
type Backlog struct {
	Class string `json:"class"` // of messages: the sender's
	// Kind is "due" for alarms, schedules, flows and expiries, "message", or "step" for runs that
	// wait for their class's own limit.
	Kind    string        `json:"kind"`
	Late    time.Duration `json:"late_ns"`      // how long the oldest has waited
	Object  string        `json:"object"`       // the oldest; of messages: its sender
	To      string        `json:"to,omitempty"` // the receiver of that message
	Waiting int           `json:"waiting"`      // at least so many
	Running int           `json:"running"`
	Limit   int           `json:"limit,omitempty"` // of concurrent steps on the node
}

// DueWork is what a node has found in the stored alarms and schedules of its shards.
type DueWork struct {
	Overdue []OverdueObject `json:"overdue,omitempty"` // the oldest of each class
	Failure string          `json:"failure,omitempty"` // why some could not be read
}

// OverdueObject has work that is due, has not begun, and is in no Backlog.
type OverdueObject struct {
	Object string        `json:"object"`
	Late   time.Duration `json:"late_ns"`
}
