package tenure

import (
	"strconv"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

// ActionKind says what the driver must do.
type ActionKind uint8

const (
	// ActStart tells the driver to run Event on Activation, running the constructor first if
	// necessary. The driver must then call exactly one of Ended, Reset, Failed, Skip and Retire.
	ActStart ActionKind = iota + 1
	// ActSubmit tells the driver to commit Writes as batch Pos. It must do so before calling the
	// Tenure again, or batches could reach the log out of order.
	ActSubmit
	// ActConfirm tells the driver to start confirming round Round, also before calling the Tenure
	// again.
	ActConfirm
	// ActRespond tells the driver to send Reply to Event's caller.
	ActRespond
	// ActRefuse tells the driver to send Event's caller an error built from Why and Outcome.
	ActRefuse
	// ActWake tells the driver to wake Waiter, which is blocked in Await or Reacquire. A nonzero
	// Why means that the wait failed.
	ActWake
	// ActDrop tells the driver to free Activation. Events still running on it have no effect.
	ActDrop
)

// Why is the reason for a refusal.
type Why uint8

const (
	WhyCount    Why = iota + 1 // too many unanswered events for the object
	WhyBytes                   // the object's unanswered events exceed the byte limit
	WhyMoved                   // the token has ended
	WhyDraining                // the mailbox is full while the shard is being handed over
	WhyAge                     // the oldest event in the mailbox has waited too long
	WhyRate                    // the object received too many events in a short time
	WhyReset                   // the activation was dropped
	WhyCrossed                 // the event would deadlock with one in progress
	WhyLate                    // the object is too busy to finish the call in time
	WhyStuck                   // the event timed out behind a single other event, or during a pause
	WhyBusy                    // the object is too busy, so the message must be redelivered
)

// An Action is an instruction to the driver. Actions must be performed in the order they are
// returned.
type Action struct {
	Kind       ActionKind
	Why        Why
	Outcome    actor.Outcome
	Activation *Activation
	Event      *Event
	Reply      any
	Waiter     any
	Writes     []shard.Write
	Pos, Round uint64
}

func (k ActionKind) String() string {
	names := [...]string{ActStart: "start", ActSubmit: "submit", ActConfirm: "confirm",
		ActRespond: "respond", ActRefuse: "refuse",
		ActWake: "wake", ActDrop: "drop"}
	if int(k) < len(names) && names[k] != "" {
		return names[k]
	}
	return "action " + strconv.Itoa(int(k))
}

func (w Why) String() string {
	names := [...]string{"", WhyCount: "too many events", WhyBytes: "too many bytes",
		WhyMoved: "moved", WhyDraining: "draining", WhyAge: "waiting too long",
		WhyRate:  "too many at once",
		WhyReset: "reset", WhyCrossed: "call cycle",
		WhyLate: "too late", WhyStuck: "stuck", WhyBusy: "busy"}
	if int(w) < len(names) {
		return names[w]
	}
	return "reason " + strconv.Itoa(int(w))
}
