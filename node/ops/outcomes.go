package ops

import "time"

// ProcessOutcomes says how the latest events of Workers have ended in one node or gateway.
type ProcessOutcomes struct {
	Gateway   string           `json:"gateway,omitempty"`   // empty: the node itself
	Uncounted bool             `json:"uncounted,omitempty"` // it runs a release before 0.6.0
	Workers   []WorkerOutcomes `json:"workers,omitempty"`
}

// WorkerOutcomes are those of a running version's requests, or else of the runs of Workflow, the
// alarms of Class or the batches of Queue. They leave out assets, statuses of 4xx, and requests
// whose client has left early.
type WorkerOutcomes struct {
	Worker   string          `json:"worker"`
	Workflow string          `json:"workflow,omitempty"`
	Class    string          `json:"class,omitempty"`
	Queue    string          `json:"queue,omitempty"`
	Periods  []OutcomePeriod `json:"periods"`
}

// OutcomePeriod has the events that ended within a few seconds.
type OutcomePeriod struct {
	Age       time.Duration `json:"age_ns"` // of the last one
	Succeeded int           `json:"succeeded,omitempty"`
	Failed    int           `json:"failed,omitempty"`
	EndsWell  bool          `json:"ends_well,omitempty"` // the last one has succeeded
	Error     string        `json:"error,omitempty"`     // the commonest, redacted
	// Sources has hashes of the first few objects or messages whose alarm or batch has failed.
	Sources []uint32 `json:"sources,omitempty"`
	// Maintenance counts the successes in which the code has returned 503 with Retry-After.
	Maintenance int `json:"maintenance,omitempty"`
}
