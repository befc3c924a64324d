package journal

import "github.com/ringfence/ringfence/actor/host/retry"

// Keys of a run's storage. A step's name follows those that end with a slash.
const (
	RunKey      = "flow"
	ArgumentKey = "argument"
	OutputKey   = "output" // the run's result, in the form of an Event
	StepKey     = "step/"
	ResultKey   = "result/"
	EventKey    = "event/"
	JSONKey     = "json/"  // Event.JSON of the value under EventKey
	AsideKey    = "aside/" // Events.Aside
)

// Limits of a run.
const (
	MaxSteps     = 1000 // and as many for the undoing
	MaxEvents    = 1000
	MaxName      = 256       // bytes, of a step or an event
	MaxEvent     = 64 << 10  // bytes of its value
	MaxEventJSON = 256 << 10 // bytes of that value in JSON
	maxAside     = 3         // events of one name besides the first

	KeptFor   = 30 * 24 * 60 * 60 * 1000 // after its end
	lookEvery = 5 * 60 * 1000            // while it is stuck
)

// States of a run. Before its start it has none.
const (
	Running = "running"
	Undoing = "undoing"
	Stuck   = "stuck"
	Done    = "done"
	Failed  = "failed"

	// Only the runs of workflows have these.
	Paused     = "paused"
	Terminated = "terminated"
)

// Run is the record of a run as a whole.
type Run struct {
	State   string `json:"state"`
	Step    string `json:"step,omitempty"`
	Error   string `json:"error,omitempty"`
	Version int    `json:"version,omitempty"`
	// Nonce differs between two runs under one key, and so do their idempotency keys. Otherwise
	// another system would take the second run's requests for repetitions. It is the same when a
	// restore starts the run again: see package cause.
	Nonce   string `json:"nonce,omitempty"`
	Started int64  `json:"started,omitempty"`
	Ended   int64  `json:"ended,omitempty"`
	Events  int    `json:"events,omitempty"` // how many are stored
	Cancel  bool   `json:"cancel,omitempty"` // the next unfinished step is to fail
	Since   int64  `json:"since,omitempty"`  // when it got stuck
	Looks   int    `json:"looks,omitempty"`  // passes that have found it stuck since

	Canceled bool `json:"canceled,omitempty"` // Cancel is set, or was
	// Trace is the traceparent of the Start, and after a space its tracestate.
	Trace     string `json:"trace,omitempty"`
	Deferrals uint8  `json:"deferrals,omitempty"` // of that trace context

	Restarts int `json:"restarts,omitempty"` // may be missing although there were some
}

// Active reports whether the run has started and not ended.
func (r Run) Active() bool { return r.State != "" && !r.Over() }

// Over reports whether the run has ended.
func (r Run) Over() bool { return r.State == Done || r.State == Failed || r.State == Terminated }

// Cancelable reports whether Cancel would change the run, unless that is stuck in its undoing.
func (r Run) Cancelable() bool { return !r.Cancel && !r.Over() && r.State != Undoing }

// Stick returns the run after a pass has found it stuck, and how it fails. Retry is its next look.
func (r Run) Stick(step, why string, now int64) (Run, retry.Failure) {
	if r.State != Stuck {
		r.Since, r.Looks = now, 0
	}
	r.State, r.Step, r.Error = Stuck, step, retry.Cut(why)
	r.Looks++
	return r, retry.Failure{Tries: r.Looks, Since: r.Since, Retry: now + lookEvery, Error: r.Error}
}
