package program

import "time"

// Update says how the instances of a Worker's objects end.
type Update struct {
	// Delay is how long an instance of older code may go on serving until it is idle. With 0, it
	// serves no further event. If the process has applied several of the Worker's deployments at
	// once, it is the shortest of their delays.
	Delay time.Duration
	// KeepsSockets leaves hibernating WebSockets open even if their instance has lost work.
	KeepsSockets bool
}

// Updates is a Source whose Workers may have an Update other than the zero value.
type Updates interface {
	// FindUpdate answers from the same table as ForObject. It does not block.
	FindUpdate(worker string) Update
}

// Remedy is the setting that would have let an instance finish its work.
type Remedy string

// The remedies. Their texts are labels of a metric, and nodes exchange them.
const (
	RemedyStrategy Remedy = "code_update_strategy" // an immediate update has ended the instance
	RemedyDelay    Remedy = "max_delay"            // a deferred update has run out of time
	RemedyDrain    Remedy = "drain-timeout"        // a stop has run out of time
	RemedyBudget   Remedy = "workers-budget"       // memory was short
	RemedyNone     Remedy = "none"
)

// Advise returns what a user can do about work that was cut off.
func (r Remedy) Advise() string {
	switch r {
	case RemedyStrategy:
		return `set durable_objects.code_update_strategy to {"mode": "deferred"}; ` +
			"rollbacks and migrations are immediate even then"
	case RemedyDelay:
		return "raise max_delay in durable_objects.code_update_strategy"
	case RemedyDrain:
		return "raise the node's --drain-timeout; a stop never waits for an interval"
	case RemedyBudget:
		return "clear timers that are no longer needed, or raise --workers-budget"
	}
	return "save work that must finish, and resume it from an alarm"
}

// Progress is what has become of the instances of one Worker's objects in one process.
type Progress struct {
	Older  int               // objects that still work on code that a deployment has replaced
	CutOff map[Remedy]uint64 // instances that have ended with work, so far
}
