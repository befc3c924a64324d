package objects

import (
	"cmp"
	"slices"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/actor/host/stored"
	"github.com/ringfence/ringfence/node/ops"
	"github.com/ringfence/ringfence/store/shard"
)

// Keys of a run's storage. Package actor/internal/run/journal describes the records.
const (
	runKey    = "flow"
	stepKey   = "step/"
	resultKey = "result/"
)

// newestSteps bounds the steps of a workflow's run that inspect shows besides the open ones.
const newestSteps = 2000

type runRecord struct {
	runs.Entry
	Cancel bool `json:"cancel"`
	Looks  int  `json:"looks"`
	// Undo is not empty once the rollbacks of a workflow's run have begun.
	Undo  string `json:"undo"`
	Stack string `json:"stack"`
}

type stepRecord struct {
	Name     string `json:"-"`
	Number   int    `json:"number"`
	Kind     string `json:"kind"`
	Undo     bool   `json:"undo"`
	Began    int64  `json:"began"`
	Due      int64  `json:"due"`
	Ended    int64  `json:"ended"`
	Tries    int    `json:"tries"`
	Trying   bool   `json:"trying"`
	To       string `json:"to"`
	App      string `json:"app"`
	Error    string `json:"error"`
	Lost     string `json:"lost"`
	Aside    string `json:"aside"`
	Repaired string `json:"repaired"`
	Failures []struct {
		Error string `json:"error"`
	} `json:"failures"`

	// Package actor/workers/workflow/internal/scheduler describes these. Count is 0 in a flow.
	Label    string    `json:"label"`
	Count    int       `json:"count"`
	Parent   int       `json:"parent"`
	Round    int       `json:"round"`
	Failed   int       `json:"failed"`
	Type     string    `json:"type"`
	Stack    string    `json:"stack"`
	Rollback *struct{} `json:"rollback"`
}

// blockedYear is when a step that awaits an operator is due: see never in package scheduler.
const blockedYear = 2200

// readRun returns a record without a state if the run has not started. So it does if an import has
// stored something else, because inspect must still show that object.
func readRun(r shard.Reader, id actor.ID) (run runRecord, _ error) {
	b, found, err := r.Get(slices.Concat(shard.ObjectPrefix(id.Class, id.Key), []byte(runKey)))
	if !found || actor.Unmarshal(b, &run) != nil {
		return runRecord{}, err
	}
	run.Canceled = run.Canceled || run.Cancel
	return run, nil
}

// inspectRun returns nil if the run has not started.
func inspectRun(r shard.Reader, id actor.ID) (*ops.InspectedRun, error) {
	run, err := readRun(r, id)
	if run.State == "" {
		return nil, err
	}
	hold, err := shard.FindHold(r.Get, id.Class, id.Key)
	if err != nil {
		return nil, err
	}
	run.Held, run.Copy = hold.Holds(), hold.Copy
	var steps []stepRecord
	if err := stored.Items(r, id, stepKey, "", func(key string, value []byte) bool {
		var s stepRecord
		if err := actor.Unmarshal(value, &s); err != nil {
			s.Lost = "cannot read the record: " + err.Error()
		}
		s.Name = key[len(stepKey):]
		steps = append(steps, s)
		return true
	}); err != nil {
		return nil, err
	}
	slices.SortFunc(steps, func(a, b stepRecord) int { return cmp.Compare(a.Number, b.Number) })
	out := &ops.InspectedRun{Run: ops.NewRun(id, run.Entry), Steps: []ops.InspectedStep{}}
	if run.Undo != "" {
		out.Stack = run.Stack
	}
	for i, s := range steps {
		shown := describeStep(s)
		if s.Count > 0 {
			describeWorkflowStep(&shown, s, findParent(steps, s), &run)
		}
		if s.Count > 0 && !shown.Open && i < len(steps)-newestSteps {
			out.Omitted++
		} else {
			out.Steps = append(out.Steps, shown)
		}
	}
	return out, nil
}

// findParent returns nil unless s is nested in a step, or rolls one back. steps is sorted.
func findParent(steps []stepRecord, s stepRecord) *stepRecord {
	i, found := slices.BinarySearchFunc(steps, s.Parent,
		func(other stepRecord, number int) int { return cmp.Compare(other.Number, number) })
	if !found || s.Parent == 0 {
		return nil
	}
	return &steps[i]
}

// describeWorkflowStep takes the same steps for open as scheduler.Run.Repair does.
func describeWorkflowStep(out *ops.InspectedStep, s stepRecord, parent *stepRecord,
	run *runRecord) {
	out.Name, out.Occurrence, out.Awaits = s.Label, s.Count, s.Type
	if out.Error != "" {
		out.Stack = s.Stack
	}
	out.HasRollback = s.Rollback != nil
	isWanted := run.Undo == "" || s.Undo || s.Trying
	if parent != nil && !s.Undo {
		out.Within = ops.InspectedStep{Name: parent.Label, Occurrence: parent.Count}.Describe()
		isWanted = parent.Ended == 0 && parent.Failed == s.Round
	}
	if run.Ended != 0 {
		isWanted = false
	}
	out.Open = isWanted && s.Ended == 0
	if run.Undo != "" {
		out.Open = isWanted && s.Undo && (s.Ended == 0 || s.App != "")
	}
	if s.Kind == "step" && out.Due.UTC().Year() >= blockedYear {
		out.Due = time.Time{}
	}
	if s.Ended == 0 && !isWanted {
		out.State, out.Due = "abandoned", time.Time{}
	}
}

func describeStep(s stepRecord) ops.InspectedStep {
	state, problem := "waiting", cmp.Or(s.Lost, s.Aside)
	if n := len(s.Failures); n > 0 {
		problem = s.Failures[n-1].Error
	}
	switch {
	case s.App != "":
		state, problem = "failed", s.App+": "+s.Error
	case s.Ended != 0:
		state, problem = "done", s.Lost
	case s.Trying:
		state = "running"
	}
	return ops.InspectedStep{Name: s.Name, Kind: s.Kind, State: state, Undo: s.Undo, To: s.To,
		Tries: s.Tries, Began: shownTime(s.Began), Due: shownTime(s.Due), Ended: shownTime(s.Ended),
		Error: cutText(problem, failureBytes), Repaired: s.Repaired}
}
