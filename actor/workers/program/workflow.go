package program

import (
	"log/slog"
	"sync/atomic"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/actor/workers/binding"
)

// Pass is one replay of a workflow's run. Its code reports what it asks for, and package workflow
// gives the orders. The pass goes on until the context of its Event ends. If run() has not ended by
// then, its promises are never settled.
type Pass struct {
	Export   string // the class in the Worker's code
	Instance string // the ID of the run
	Created  int64  // in Unix milliseconds
	Params   actor.Raw
	// Rollbacks counts the restarts that have followed a rollback, for idempotency keys.
	Rollbacks int

	Orders  <-chan []Order
	Reports chan<- Report
	// Log, unless it is nil, also gets each line that the code logs.
	Log interface {
		Add(level slog.Level, text string)
	}

	// Stalled counts the milliseconds for which the code could not run through no fault of its own.
	Stalled atomic.Int64
	// IsLarge says that the code holds considerable memory.
	IsLarge atomic.Bool
}

// Report says what the code has done since the last one.
type Report struct {
	Asks    []Ask
	Ends    []End
	Outcome *End // of run(); it has no Attempt
	// Outage is the message of a passing error of the system that code outside of steps has got in
	// this pass. It precedes the Asks and the Outcome that may follow from it.
	Outage string
	// Senders are the attempts whose own code has sent something, such as a request or a call. A
	// nested step counts only for itself, and 0 is code outside of steps.
	Senders []int

	// Obeyed counts the lists of orders after which all promise jobs have run.
	Obeyed int
	// Idle says that no timer, fetch or other operation is pending.
	Idle bool
	// Dormant says that only timers are pending, and none is due soon.
	Dormant bool
	// Hung adds to Idle that no other request may wake the code either.
	Hung bool
}

// Ask is a call of step.do, sleep, sleepUntil or waitForEvent.
type Ask struct {
	ID     int    // unique within the pass
	Parent int    // the attempt whose callback asks, or 0
	Kind   string // step, sleep or wait
	Name   string

	Config, Rollback *StepConfig // of step.do
	Duration         int64       // of a sleep or a wait, in milliseconds
	IsTime           bool        // Duration is the time of sleepUntil
	Type             string      // of the awaited event
}

// StepConfig says how a callback is attempted. Runs store it, so the tags never change.
type StepConfig struct {
	Retries int    `json:"retries"`
	Delay   int64  `json:"delay"` // in milliseconds; negative: the code computes it
	Backoff string `json:"backoff"`
	Timeout int64  `json:"timeout"`
	Given   string `json:"given,omitempty"` // the JSON of the code's own settings
}

// Verdict says what follows from an End.
type Verdict string

// The verdicts.
const (
	Returned  Verdict = "returned"
	Threw     Verdict = "threw"     // the step may be retried
	GaveUp    Verdict = "gave-up"   // the step fails without a retry
	Unfit     Verdict = "unfit"     // the result cannot be stored, so the run fails
	Unstarted Verdict = "unstarted" // the code lacks the workflow's class
)

// End is how a callback, or run() itself, has ended.
type End struct {
	Attempt int
	Verdict Verdict
	Result  Result
	Delay   int64 // what the step's delay function has returned
	// IsTransient says that the exception is an error of the system, such as a lack of memory or
	// the loss of a node.
	IsTransient bool
	// Stack has the first frames of the exception, in the source.
	Stack string
}

// Result is a value or an exception. Runs store it, so the tags never change.
type Result struct {
	Value actor.Raw `json:"value,omitempty"`
	JSON  string    `json:"json,omitempty"` // an operator's value, in place of Value
	// Name and Message describe an exception, without the Worker's secrets. If there is no Value,
	// they make one.
	Name    string `json:"name,omitempty"`
	Message string `json:"message,omitempty"`
}

// Size returns about how many bytes r takes.
func (r *Result) Size() int { return len(r.Value) + len(r.JSON) + len(r.Name) + len(r.Message) }

// Action is the kind of an Order.
type Action string

// The actions.
const (
	Settle   Action = "settle"   // settles the promise of an Ask with Result
	Attempt  Action = "attempt"  // calls the callback of an Ask
	Rollback Action = "rollback" // calls its rollback with its Result, and Cause
	Expire   Action = "expire"   // fails an attempt whose time is up with Result
)

// Order is for the code of a Pass.
type Order struct {
	Action  Action
	Ask     int
	Attempt int // unique within the pass

	Count, Try int    // which occurrence of the step's name, and which of its attempts; from 1
	Excused    int    // how many of the earlier attempts have used up no retry
	Given      string // see StepConfig
	Time       int64  // when the event of a wait was sent
	Result     Result
	Cause      Result           // why the run is rolled back
	Trace      *tracing.Context // of an attempt; may be nil
}

// Declared is a workflow, with the Program that has its code.
type Declared struct {
	Program *Program
	binding.Binding
}
