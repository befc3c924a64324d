package ops

import "time"

// ProcessOutcomes says how the latest events of Workers have ended in one node or gateway.
type ProcessOutcomes struct {
	Gateway   string           `json:"gateway,omitempty"`   // empty: the node itself
	Uncounted bool             `json:"uncounted,omitempty"` // its report had no outcomes
	Workers   []WorkerOutcomes `json:"workers,omitempty"`
	// Email is not part of Workers, whose entries are judged as requests.
	Email []EmailOutcomes `json:"email,omitempty"`
	// RelayProblem is that of a gateway's WorkersEmail.
	RelayProblem string `json:"relay_problem,omitempty"`
	// NoSandbox is that of a gateway's WorkersStatus.
	NoSandbox string `json:"no_sandbox,omitempty"`
}

// The values of EmailOutcomes.Event. They equal those of package traffic, which describes them.
const (
	EmailReceived = "received"
	EmailSent     = "sent"
	EmailBounced  = "bounced"
	EmailTaken    = "taken"
)

// EmailOutcomes are those of one kind of event in a running version.
type EmailOutcomes struct {
	Worker  string          `json:"worker,omitempty"` // empty: the LMTP port
	Event   string          `json:"event"`
	Periods []OutcomePeriod `json:"periods"`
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
	// Sources has hashes of the first few objects or messages whose event has failed.
	Sources []uint32 `json:"sources,omitempty"`
	// Maintenance counts the successes in which the code has returned 503 with Retry-After.
	Maintenance int `json:"maintenance,omitempty"`
}
