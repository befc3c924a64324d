package tenure

import (
	"strconv"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/store/shard"
)

// ActionKind says what the driver must do.
type ActionKind uint8

const (
	// ActStart: run Event on Activation, after the constructor if that has not run yet. Then call
	// exactly one of Ended, Reset, Failed, Skip and Retire.
	ActStart ActionKind = iota + 1
	// ActSubmit: commit Writes as batch Pos before the next call of a method. Otherwise batches
	// could reach the log in another order than their numbers say.
	ActSubmit
	// ActConfirm: begin confirming round Round, also before the next call of a method.
	ActConfirm
	// ActRespond: send Reply to the caller of Event.
	ActRespond
	// ActRefuse: send an error with Why and Outcome to the caller of Event.
	ActRefuse
	// ActWake: wake Waiter, which waits in Await or Reacquire. If Why is not 0, what it waited for
	// failed.
	ActWake
	// ActDrop: release the memory of Activation. Events that are still running on it have no
	// effect.
	ActDrop
)

// Why is the reason for a refusal.
type Why uint8

const (
	WhyCount    Why = iota + 1 // the object has too many unanswered events
	WhyBytes                   // the object's unanswered events have too many bytes
	WhyMoved                   // the token is over
	WhyDraining                // the shard is being handed over, and the object's mailbox is full
	WhyAge                     // the first event of the mailbox has waited too long
	WhyRate                    // the object got too many events in a short time
	WhyReset                   // the activation was dropped
	WhyCrossed                 // the event and one in progress would wait for each other
	WhyLate                    // the object has too much to do for the call to finish in time
	WhyStuck                   // the event's time has run out behind a single other event, or in a pause
	WhyBusy                    // the object has too much to do, and the message must come again
)

// Action is one thing for the driver to do. Do actions in the order in which they are returned.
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
