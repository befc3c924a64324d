package transport

import "time"

// RequestClassRewind names the request that puts many objects of a class back. Its bodies are JSON.
// The sender takes the steps in order, and each request may be lost, repeated or late.
const RequestClassRewind = "rewind-class"

// RewindSelection says which objects go back, and to which restore point. Two commands with the
// same selection are the same rewind, until all of them have reported its end.
type RewindSelection struct {
	Class   string `json:"class"`
	Prefix  string `json:"prefix,omitempty"`  // of the keys
	Version string `json:"version,omitempty"` // only what this version of the Worker has written
	// Undo selects the objects of the rewind whose undo point At is.
	Undo bool   `json:"undo,omitempty"`
	At   string `json:"at"` // the name of a restore point, a time, or a duration ago
}

// RewindPlan fixes what a selection means, so that time does not change it.
type RewindPlan struct {
	Moment  string    `json:"moment"`            // the restore point that the data is from
	Time    time.Time `json:"time"`              // of Moment
	Until   string    `json:"until"`             // the restore point up to which writes count
	Version string    `json:"version,omitempty"` // in full
	Job     string    `json:"job"`               // names the rewind
	// IsDeployed says that Version still gets events, so it may write after Until.
	IsDeployed bool `json:"deployed,omitempty"`
	// Follows names the last rewind of the selection, if it was reported before this plan.
	Follows string `json:"follows,omitempty"`
}

// RewindStep is a step of the rewind of a class. The texts never change.
type RewindStep string

// The steps. Only StepRun changes objects.
const (
	StepPlan   RewindStep = "plan"   // until the state is RewindFound; all steps need its plan
	StepCount  RewindStep = "count"  // until the state is RewindFound
	StepList   RewindStep = "list"   // returns the selected keys, from Next on
	StepRun    RewindStep = "run"    // until the state is RewindDone, RewindFailed or RewindUnknown
	StepCancel RewindStep = "cancel" // gives up, unless the undo point is taken already
	StepReport RewindStep = "report" // the user has seen the result, and may ask for it anew
)

// RewindCursor is a place in the list of the selected keys.
type RewindCursor struct {
	Shard  int `json:"shard"`
	Offset int `json:"offset"`
}

// ClassRewindRequest is the body of RequestClassRewind.
type ClassRewindRequest struct {
	RewindSelection
	Step RewindStep `json:"step"`
	// WaitedMillis is how long ago the sender has first asked. A duration counts from then.
	WaitedMillis int64        `json:"waited_ms,omitempty"`
	DryRun       bool         `json:"dry_run,omitempty"` // plan anew, and refuse StepRun
	Plan         RewindPlan   `json:"plan,omitzero"`
	Next         RewindCursor `json:"next,omitzero"`
	// Begin lets StepRun begin the rewind. It is set until the first response to that step.
	Begin bool `json:"begin,omitempty"`
	// Command names the sender. A rewind keeps its result for each sender that has run it.
	Command string `json:"command,omitempty"`
	// Repeats has the Commands of the response to StepPlan. StepReport speaks for them too.
	Repeats []string `json:"repeats,omitempty"`
}

// RewindCounts describes the objects of a selection.
type RewindCounts struct {
	Objects int `json:"objects"`
	// LaterWrites counts those that other versions have written after the selected one. For an
	// undo, it counts those that anyone has written since the rewind.
	LaterWrites int `json:"later_writes"`
	// EarlierWrites counts those that other versions have written between the restore point and the
	// selected version's first write.
	EarlierWrites int `json:"earlier_writes"`
	// OperatorWrites counts those that were imported, deleted or rewound, or have expired, since the
	// restore point. Like EarlierWrites, it needs a selected version.
	OperatorWrites int `json:"operator_writes"`
	// Skipped counts those that cannot be rewound, and Reasons names the first ones.
	Skipped int             `json:"skipped"`
	Reasons []RewindSkipped `json:"reasons,omitempty"`
}

// RewindSkipped is an object that the rewind of its class leaves out.
type RewindSkipped struct {
	Object string `json:"object"`
	Error  string `json:"error"`
}

// ClassRewindResponse is the response to a ClassRewindRequest.
type ClassRewindResponse struct {
	State RewindState `json:"state"`
	Plan  RewindPlan  `json:"plan,omitzero"`
	RewindCounts
	Keys []string      `json:"keys,omitempty"`
	Next *RewindCursor `json:"next,omitempty"` // nil after the last keys
	Left int           `json:"left,omitempty"` // objects that are still to be written
	// Undo is a restore point with all that the objects had before. Once it is set, the owners
	// finish the rewind by themselves. StepPlan returns it for a rewind that is not yet reported.
	Undo  string   `json:"undo,omitempty"`
	Notes []string `json:"notes,omitempty"`
	Error string   `json:"error,omitempty"`
	// Commands names the senders that have not reported the rewind that StepPlan has found.
	Commands []string `json:"commands,omitempty"`
}
