package ops

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/actor/host/index"
	"github.com/ringfence/ringfence/actor/hosting"
)

// RunsRequest selects runs of a flow. An empty State, Step or Version matches every run.
type RunsRequest struct {
	Class   string `json:"class"`
	State   string `json:"state,omitempty"`
	Step    string `json:"step,omitempty"`
	Version int    `json:"version,omitempty"`
	Cursor  string `json:"cursor,omitempty"`
}

// ListRunStates returns the states of runs. Only those of workflows are paused or terminated.
func ListRunStates() []string {
	return []string{"running", "undoing", "stuck", "paused", "done", "failed", "terminated"}
}

// Check says what is wrong with the request.
func (q RunsRequest) Check() error {
	if q.State != "" && !slices.Contains(ListRunStates(), q.State) {
		return fmt.Errorf("invalid state %.100q: want running, undoing, stuck, paused, done, "+
			"failed or terminated", q.State)
	}
	if q.Version < 0 {
		return fmt.Errorf("invalid version %d: want 1 or more", q.Version)
	}
	return hosting.ValidateClass(q.Class)
}

// Matches reports whether a run passes the filter.
func (q RunsRequest) Matches(r Run) bool {
	return (q.State == "" || q.State == r.State) && (q.Step == "" || q.Step == r.Step) &&
		(q.Version == 0 || q.Version == r.Version)
}

// Runs is one page of runs, by state and key. It may be empty and still have a Cursor.
type Runs struct {
	Runs   []Run  `json:"runs"`
	Cursor string `json:"cursor,omitempty"`
}

// Run summarizes a run of a flow or a workflow.
type Run struct {
	Object   string    `json:"object"`
	Key      string    `json:"key"`
	State    string    `json:"state"`
	Step     string    `json:"step,omitempty"`
	Error    string    `json:"error,omitempty"`
	Version  int       `json:"version"` // 0 for a workflow
	Started  time.Time `json:"started"`
	Ended    time.Time `json:"ended,omitzero"`
	Since    time.Time `json:"since,omitzero"` // when it got stuck
	Canceled bool      `json:"canceled,omitempty"`
	Restarts int       `json:"restarts,omitempty"`
	// Held says that the run waits for resume, and Copy that it is a held copy from rewind --as.
	Held bool `json:"held,omitempty"`
	Copy bool `json:"copy,omitempty"`
}

// NewRun converts a run's index entry.
func NewRun(id actor.ID, e runs.Entry) Run {
	r := Run{Object: id.String(), Key: id.Key, State: e.State, Step: e.Step, Error: e.Error,
		Version: e.Version, Started: time.UnixMilli(e.Started).UTC(), Canceled: e.Canceled,
		Restarts: e.Restarts, Held: e.Held, Copy: e.Copy}
	if e.Ended != 0 {
		r.Ended = time.UnixMilli(e.Ended).UTC()
	}
	if e.State == "stuck" {
		r.Since = time.UnixMilli(e.Since).UTC()
	}
	return r
}

// InspectedRun is a run with its steps, in the order in which they began.
type InspectedRun struct {
	Run
	Steps []InspectedStep `json:"steps"`
	// Omitted counts the oldest steps of a long run that Steps lacks. None of them is open.
	Omitted int `json:"omitted,omitempty"`
	// Stack is that of the exception with which a workflow's run() has ended.
	Stack string `json:"stack,omitempty"`
}

// InspectedStep is a step without its value, which only the right to read storage reveals.
type InspectedStep struct {
	Name     string    `json:"name"`
	Kind     string    `json:"kind"`  // step, call, sleep or wait
	State    string    `json:"state"` // running, waiting, done, failed or abandoned
	Undo     bool      `json:"undo,omitempty"`
	To       string    `json:"to,omitempty"` // of a call: object and method
	Tries    int       `json:"tries,omitempty"`
	Began    time.Time `json:"began"`
	Due      time.Time `json:"due,omitzero"`
	Ended    time.Time `json:"ended,omitzero"`
	Error    string    `json:"error,omitempty"`    // its result, or else that of the last attempt
	Repaired string    `json:"repaired,omitempty"` // retry or resolve

	// Only the steps of workflows have the rest.
	Occurrence  int    `json:"occurrence,omitempty"` // of Name under its parent, from 1
	Within      string `json:"within,omitempty"`     // the step whose callback has begun it
	Awaits      string `json:"awaits,omitempty"`     // the type of a wait's event
	Stack       string `json:"stack,omitempty"`      // of Error
	HasRollback bool   `json:"has_rollback,omitempty"`
	Open        bool   `json:"open,omitempty"` // it holds the run up, so a repair may choose it
}

// Describe returns the step's name, with its occurrence unless that is the first.
func (s InspectedStep) Describe() string {
	if s.Occurrence > 1 {
		return fmt.Sprintf("%s#%d", s.Name, s.Occurrence)
	}
	return s.Name
}

// FindRuns reads one page of the index of a flow's runs.
func FindRuns(ctx context.Context, from actor.Finder, q RunsRequest) (*Runs, error) {
	if err := q.Check(); err != nil {
		return nil, err
	}
	query := actor.Query{Class: q.Class, Index: runs.Index, Limit: index.MaxLimit, After: q.Cursor}
	if q.State != "" {
		query.From, query.To = q.State, q.State
	}
	found, err := from.Find(ctx, query)
	if err != nil {
		return nil, err
	}
	out := &Runs{Runs: []Run{}}
	for _, f := range found {
		id := actor.ID{Class: q.Class, Key: f.Key}
		var e runs.Entry
		if err := f.Decode(&e); err != nil {
			return nil, fmt.Errorf("cannot read the index entry of %v: %w", id, err)
		}
		if r := NewRun(id, e); q.Matches(r) {
			out.Runs = append(out.Runs, r)
		}
	}
	if len(found) == query.Limit {
		out.Cursor = found[len(found)-1].Cursor
	}
	return out, nil
}
