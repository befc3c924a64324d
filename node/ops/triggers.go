package ops

import "time"

// WorkersTriggers describes the queues, cron triggers and runs that a node owns.
type WorkersTriggers struct {
	Queues       []QueueStatus `json:"queues,omitempty"`
	FailingCrons []FailingCron `json:"failing_crons,omitempty"`
	// DeadLetters counts the messages that were moved to a dead-letter queue.
	DeadLetters uint64 `json:"dead_letters,omitempty"`
	// Runs counts the runs of workflows, by class.
	Runs map[string]RunCounts `json:"runs,omitempty"`
}

// QueueStatus describes a queue that has stored data, or was used recently.
type QueueStatus struct {
	Name     string `json:"name"`
	Consumer string `json:"consumer,omitempty"` // a Worker
	Messages int    `json:"messages"`
	// LateSeconds is how long the next message has been due. It is 0 under a hold or a pause.
	LateSeconds     float64 `json:"late_seconds"`
	LastError       string  `json:"last_error,omitempty"`        // of the last batch
	DeadLetterError string  `json:"dead_letter_error,omitempty"` // why dead letters have to wait

	// Bytes is what the messages count against LimitBytes.
	Bytes      int  `json:"bytes,omitempty"`
	LimitBytes int  `json:"limit_bytes,omitempty"`
	Paused     bool `json:"paused,omitempty"`
	SetAside   int  `json:"set_aside,omitempty"` // among Messages; they are not delivered
	// FirstSetAside is the ID of the oldest of those, and SetAsideCause says why it was given up.
	FirstSetAside string `json:"first_set_aside,omitempty"`
	SetAsideCause string `json:"set_aside_cause,omitempty"`
}

// FailingCron is a cron trigger whose last run has failed.
type FailingCron struct {
	Worker    string    `json:"worker"`
	Cron      string    `json:"cron"`
	Since     time.Time `json:"since"`
	Runs      int       `json:"runs"` // that have failed in a row
	LastError string    `json:"last_error"`
}
