package runs

// Index is the index in which each run that has started has an [Entry]. It is sorted by the run's
// state, and then by its key. Only objects and operators may read it.
const Index = "runs"

// Entry is the value of a run's entry in [Index]. Times are in Unix milliseconds.
type Entry struct {
	State    string `json:"state"` // running, undoing, stuck, paused, done, failed or terminated
	Step     string `json:"step,omitempty"`
	Error    string `json:"error,omitempty"` // its beginning
	Version  int    `json:"version"`
	Started  int64  `json:"started"`
	Ended    int64  `json:"ended,omitempty"`
	Since    int64  `json:"since,omitempty"` // when it got stuck
	Canceled bool   `json:"canceled,omitempty"`
	Restarts int    `json:"restarts,omitempty"`

	// The owner sets these when it reads the entry. Copy marks a held copy from rewind --as.
	Held bool `json:"held,omitempty"`
	Copy bool `json:"copy,omitempty"`
}

// RepairMethod is the internal method of a run that takes a [Repair]. It reports whether it has
// acted, and does not wait for the run to go on.
const RepairMethod = "Repair"

// Actions of a [Repair].
const (
	Retry   = "retry"   // runs a failed compensation step again, or ends a back-off; then wakes
	Resolve = "resolve" // gives a step its result without running it
	Wake    = "wake"
	Cancel  = "cancel"  // fails with flow.ErrCompensating if the run is stuck in its compensation
	Restart = "restart" // runs the steps of a failed or terminated run again
)

// Repair is an operator's request to one run.
type Repair struct {
	Action string `json:"action"`
	// IfState and IfStep, unless empty, must be as in the run's Entry. Otherwise nothing happens:
	// the run has moved on since the operator saw it.
	IfState string `json:"if_state,omitempty"`
	IfStep  string `json:"if_step,omitempty"`
	// Step chooses among the open steps of a workflow's run, as NAME or NAME#OCCURRENCE.
	Step string `json:"step,omitempty"`
	// Value is the JSON of the result for Resolve. It is empty if the flow reads none.
	Value string `json:"value,omitempty"`
	// Fail makes Resolve fail the step with an error of this name.
	Fail string `json:"fail,omitempty"`

	// IfRestarts must be Entry.Restarts for a Restart, even if it is 0. So a request that is sent
	// twice acts once.
	IfRestarts int `json:"if_restarts,omitempty"`
	// From is the first step that Restart runs again, as NAME or NAME#OCCURRENCE. If it is empty,
	// all steps run again.
	From string `json:"from,omitempty"`
	// DropEvents makes Restart discard the run's events, except those that kept steps have taken.
	DropEvents bool `json:"drop_events,omitempty"`
}
