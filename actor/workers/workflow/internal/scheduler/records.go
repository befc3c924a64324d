package scheduler

import (
	"fmt"

	"github.com/ringfence/ringfence/actor/internal/run/journal"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
)

// Keys of a run's storage, beside those of package journal. actor/host/README.md has them all.
const (
	PayloadKey = "payload/" // the program.Result of an event
	FailureKey = "failure"  // the program.Result that has ended the run, or begun its rollbacks
)

// Limits of a run.
const (
	MaxValue    = 1 << 20 // bytes of a result, an event or the parameters
	MaxBytes    = 1 << 30 // of all its results and events
	MaxSleeps   = 100_000
	MaxEvents   = 10_000 // that no wait has taken
	MaxAttempts = 1000   // at a time, besides nested ones

	maxNumber = MaxSleeps + 2*binding.MaxWorkflowSteps // of a step; each may have a rollback
)

// Head is the record of a run as a whole.
type Head struct {
	journal.Run
	Retention binding.Retention `json:"retention"`

	// Generation counts the restarts. A pass of an earlier one has no effect.
	Generation int `json:"generation,omitempty"`
	// Rollbacks counts the restarts that have followed a rollback. An idempotency key must change
	// with it, or a provider would take the new charge for the refunded one.
	Rollbacks int `json:"rollbacks,omitempty"`
	// Discard is the number of the first step that a restart has yet to delete, or 0.
	Discard int `json:"discard,omitempty"`
	// KeepsEvents says that this restart queues the events of those steps again.
	KeepsEvents bool `json:"keeps_events,omitempty"`

	Waiting bool   `json:"waiting,omitempty"` // for a time or an event, and no attempt runs
	Awaits  string `json:"awaits,omitempty"`  // the type of the open waits, or anyType
	Pausing bool   `json:"pausing,omitempty"` // it pauses when its attempts have ended
	Paused  int64  `json:"paused,omitempty"`  // since when

	// Undo is the state in which the run ends after its rollbacks. It is empty before those.
	Undo string `json:"undo,omitempty"`
	// Cause is the text of what is under FailureKey.
	Cause string `json:"cause,omitempty"`
	// Stack is that of the Cause, if run() has thrown it.
	Stack string `json:"stack,omitempty"`
	// Cut is the last Step.Done before the rollbacks. The code gets no later result.
	Cut int `json:"cut,omitempty"`
	// UndoFailed says that the run is stuck because a rollback has used up its attempts.
	UndoFailed bool `json:"undo_failed,omitempty"`

	LastEvent int `json:"last_event,omitempty"` // the newest Event.Number
	Bytes     int `json:"bytes,omitempty"`      // as MaxBytes counts them
	Unreached int `json:"unreached,omitempty"`  // how many steps were last reported as such

	// EmailChain is that of the last event that a wait has taken, and replaces that of the start.
	// Otherwise a run that sends email for each event would answer its own bounces.
	EmailChain *string `json:"email_chain,omitempty"`
}

// anyType is Head.Awaits for waits of several types. If an event has this type, it costs a pass.
const anyType = "*"

// Step is the record of a step. Its key has only its number.
type Step struct {
	journal.Step
	Label string `json:"label"` // the name in the code
	Count int    `json:"count"` // its occurrence under the parent, from 1
	// Parent is the number of the step whose callback has asked, or that this one rolls back.
	Parent int `json:"parent,omitempty"`
	// Round is the parent's Failed at that time. So a retry runs its nested steps again, as on
	// Cloudflare, and an attempt that continues an interrupted one does not.
	Round  int `json:"round,omitempty"`
	Failed int `json:"failed,omitempty"` // attempts that threw or timed out
	// Stack is that of the last attempt, if it has thrown.
	Stack string `json:"stack,omitempty"`

	Config   *program.StepConfig `json:"config,omitempty"`
	Rollback *program.StepConfig `json:"rollback,omitempty"`
	Type     string              `json:"type,omitempty"`    // of a wait
	Timeout  int64               `json:"timeout,omitempty"` // of a wait
	IsTime   bool                `json:"is_time,omitempty"` // of sleepUntil, which no pause moves

	// Lead says how long before Due the suspended attempt of the outer step LeadOf times out. It is
	// relative, so that a pause or a hold moves it with Due.
	Lead   int64 `json:"lead,omitempty"`
	LeadOf int   `json:"lead_of,omitempty"`
	// Spared counts the exceptions that have used up no retry.
	Spared int `json:"spared,omitempty"`
	// IsDetour says that a replay has added the step before it reached the newest stored one, as a
	// catch around code that throws does. Such a step does not prove that the code gets further.
	IsDetour bool `json:"is_detour,omitempty"`

	// At is how far the step would have got by its last record if no pass were ever late.
	At int64 `json:"at,omitempty"`

	Done  int   `json:"done,omitempty"`  // from 1, in the order in which the steps ended
	Event int   `json:"event,omitempty"` // the number of the event that a wait has taken
	Sent  int64 `json:"sent,omitempty"`  // when that event came
	Size  int   `json:"size,omitempty"`  // of its value
}

// Event is the record of an event that no wait has taken.
type Event struct {
	Number int    `json:"number"`
	Type   string `json:"type"`
	Sent   int64  `json:"sent"`
	Size   int    `json:"size"`

	EmailChain string `json:"email_chain,omitempty"` // of its sender: see package tracing
}

func formatKey(prefix string, number int) string { return fmt.Sprintf("%s%06d", prefix, number) }

// Key returns the key of the record.
func (s *Step) Key() string { return formatKey(journal.StepKey, s.Number) }

// Key returns the key of the record.
func (e *Event) Key() string { return formatKey(journal.EventKey, e.Number) }

// findValueKey returns the key of the step's program.Result, or "" if it has none.
func (s *Step) findValueKey() string {
	switch {
	case !s.HasValue:
		return ""
	case s.Event != 0:
		return formatKey(PayloadKey, s.Event)
	}
	return formatKey(journal.ResultKey, s.Number)
}

// Describe returns the name by which operators tell the step from others.
func (s *Step) Describe() string {
	if s.Count > 1 {
		return fmt.Sprintf("%s#%d", s.Label, s.Count)
	}
	return s.Label
}

// identity is what the code knows a step by. A sleep's duration is no part of it, or one that is
// computed from the clock would begin anew in each replay.
type identity struct {
	parent, round, count int
	kind, label          string
	undo                 bool
}

func (s *Step) identify() identity {
	return identity{s.Parent, s.Round, s.Count, s.Kind, s.Label, s.Undo}
}
