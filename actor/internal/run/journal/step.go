package journal

import (
	"fmt"
	"math"
	"reflect"
	"slices"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/host/retry"
)

// Kinds of steps.
const (
	Work  = "step" // Step and Do
	Call  = "call"
	Sleep = "sleep"
	Wait  = "wait"
)

// keptFailures is how many failed attempts a step remembers.
const keptFailures = 5

// Step is the record of a step. Its value is stored apart, so that all records fit into memory.
// The host reads Kind and changes Due when it shifts a Wait: see work.Object.ListWaits.
type Step struct {
	Name   string `json:"-"`
	Number int    `json:"number"` // from 1, in the order in which the steps began
	Kind   string `json:"kind"`
	Undo   bool   `json:"undo,omitempty"` // it belongs to a function given to Undo
	Began  int64  `json:"began"`
	Due    int64  `json:"due,omitempty"` // the next attempt, or the end of a Sleep or a Wait

	Tries    int       `json:"tries,omitempty"`    // attempts that have begun
	Trying   bool      `json:"trying,omitempty"`   // the last of them has no recorded end
	Excused  int       `json:"excused,omitempty"`  // attempts that have used up no retry
	Since    int64     `json:"since,omitempty"`    // the first failure
	Failures []Failure `json:"failures,omitempty"` // the last ones

	To string `json:"to,omitempty"` // of a Call: object and method
	// Tag is that of a Call's message. It is random, because a reply may be meant for an earlier
	// run under the same key, or for this one before it was rewound.
	Tag string `json:"tag,omitempty"`

	Ended    int64  `json:"ended,omitempty"` // 0: the step is not finished
	HasValue bool   `json:"has_value,omitempty"`
	App      string `json:"app,omitempty"` // the name of the error that is its result
	Error    string `json:"error,omitempty"`

	// Lost says why a Call that has succeeded lacks its value. HasValue is set too.
	Lost string `json:"lost,omitempty"`
	// Aside says why a Wait has set an event aside.
	Aside string `json:"aside,omitempty"`
	// Version is that of the code which has stored the step; 0: that of the run.
	Version int `json:"version,omitempty"`
	// Strict says that the value of a Call or a Wait is checked for renamed fields. Another type
	// has encoded it, so it may look renamed from the start. Then the first read clears Strict.
	Strict bool `json:"strict,omitempty"`
	// Partial says that the first read has cleared Strict. A stored step may have neither, and
	// a field that looks renamed there may really be.
	Partial bool `json:"partial,omitempty"`

	// Optional says that a pass need not meet the step. It followed a failure that an operator has
	// since repaired, so the code may now take another way.
	Optional bool `json:"optional,omitempty"`
	// Repaired is what an operator has last done to the step: retry or resolve.
	Repaired string `json:"repaired,omitempty"`
}

// Failure is an attempt without a result.
type Failure struct {
	Try   int    `json:"try"`
	At    int64  `json:"at"`
	Error string `json:"error"`
}

// Finished reports whether the step has its result.
func (s *Step) Finished() bool { return s.Ended != 0 }

// TooLate reports whether the step is a Wait whose time is up, and that no pass has ended yet.
func (s *Step) TooLate(now int64) bool { return s.Kind == Wait && s.Due != 0 && s.Due < now }

// Err returns the error that is the step's result, or nil. It is the same in each pass.
func (s *Step) Err() error {
	if s.App == "" {
		return nil
	}
	return actor.Fail(s.App, "%s", s.Error)
}

// ValueKey returns the key of the step's value.
func (s *Step) ValueKey() string {
	if s.Kind == Wait {
		return EventKey + s.Name
	}
	return ResultKey + s.Name
}

// Succeed finishes the step.
func (s *Step) Succeed(now int64, hasValue bool) {
	s.Ended = max(now, 1)
	s.Trying = false
	s.Due = 0
	s.HasValue = hasValue
}

// Lose finishes a Call whose method has succeeded, but whose value cannot be kept. A failure would
// tell the flow that the method has refused, and its effect would not be undone.
func (s *Step) Lose(now int64, why string) {
	s.Succeed(now, true)
	s.Lost = retry.Cut(why)
}

// Fail finishes the step with an error that has a name.
func (s *Step) Fail(now int64, app, text string) {
	s.Succeed(now, false)
	s.App, s.Error = retry.Cut(app), retry.Cut(text)
}

// Reopen forgets the step's result and its attempts.
func (s *Step) Reopen() {
	*s = Step{Name: s.Name, Number: s.Number, Kind: s.Kind, Undo: s.Undo, Began: s.Began}
}

// Begin counts an attempt.
func (s *Step) Begin() { s.Tries, s.Trying, s.Due = s.Tries+1, true, 0 }

// Retry notes that an attempt has ended without a result. jitter is in [0, 1).
func (s *Step) Retry(now int64, text string, jitter float64) {
	s.note(now, text)
	s.Due = now + retry.Delay(s.Tries, jitter)
}

// Recover notes an attempt whose end was never stored. The next one is due at once: the host
// quarantines code that crashes nodes only if it was due when its owner died.
func (s *Step) Recover(now int64) {
	if s.Trying {
		s.Interrupt(now, "its node stopped, or the run moved")
	}
}

// Interrupt ends an attempt for a cause outside of the run. The attempt uses up no retry. Otherwise
// a few restarts of nodes would fail the run, and undo its finished steps.
func (s *Step) Interrupt(now int64, cause string) {
	s.note(now, "the attempt was interrupted: "+cause)
	s.Excused++
}

// Spent returns the attempts that count against the step's limit.
func (s *Step) Spent() int { return s.Tries - s.Excused }

// WasInterrupted reports whether the end of the last attempt was never stored.
func (s *Step) WasInterrupted() bool { return s.Tries > 0 && s.Due == 0 }

// IsSoon reports whether a back-off that begins now could last until at.
func IsSoon(at, now int64) bool { return at <= now+retry.Delay(math.MaxInt32, 1) }

// PullIn makes the next attempt due if no back-off is that long: a wrong clock has set the time.
func (s *Step) PullIn(now int64) {
	if !IsSoon(s.Due, now) {
		s.Due = now
	}
}

// Repeats reports whether s only goes on waiting as stored does, which may be nil.
func (s *Step) Repeats(stored *Step) bool {
	return !s.Finished() && !s.Trying && reflect.DeepEqual(s, stored)
}

func (s *Step) note(now int64, text string) {
	s.Trying = false
	if s.Since == 0 || s.Since > now {
		s.Since = now
	}
	kept := s.Failures[max(0, len(s.Failures)-keptFailures+1):]
	s.Failures = append(slices.Clip(kept), Failure{s.Tries, now, retry.Cut(text)})
}

// GiveUp finishes the step if it has used up its tries, and reports that. 0 is no limit. With one
// try, the code forbids a repetition, so even an interrupted attempt is the last.
func (s *Step) GiveUp(now int64, tries int) bool {
	spent := s.Spent()
	if tries == 1 {
		spent = s.Tries
	}
	if tries <= 0 || spent < tries {
		return false
	}

	s.Fail(now, "gave-up", fmt.Sprintf("step %q has no result after attempt %d: %s", s.Name,
		s.Tries,
		s.Failing().Error))
	return true
}

// Failing says how the step fails. It is zero if no attempt has failed, or the step is finished.
func (s *Step) Failing() retry.Failure {
	if len(s.Failures) == 0 || s.Finished() {
		return retry.Failure{}
	}
	last := s.Failures[len(s.Failures)-1]
	return retry.Failure{Tries: last.Try, Since: s.Since, Retry: s.Due, Error: last.Error}
}
