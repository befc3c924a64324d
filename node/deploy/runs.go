package deploy

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/node/deploy/plan"
	"github.com/ringfence/ringfence/transport"
)

// With Options.GuardsRuns, a node replays unfinished runs between the announcement and the switch.
// The replay reads with the node's rights, so it must not begin earlier: only the announcement
// shows that a deployer may bind all that the code could read.

// RunGuard replays unfinished runs of workflows with a version. It must be safe for concurrent use,
// and bound its own time. Without mayReplay, it may read the runs, but must run none of the code.
type RunGuard interface {
	CheckRuns(ctx context.Context, worker string, v *plan.Version, mayReplay bool) RunVerdict
}

// RunVerdict is the result of a RunGuard.
type RunVerdict struct {
	Harm      string `json:"harm,omitempty"`      // what would happen to which workflows
	Unchecked bool   `json:"unchecked,omitempty"` // some replay proves nothing
	// Detail says why. It may name runs and quote their data, so a deployer does not get it.
	Detail string `json:"detail,omitempty"`
}

// ErrHarmsRuns matches the refusal of a deployment with Options.GuardsRuns. That has no remedy,
// which depends on the caller.
var ErrHarmsRuns = errors.New("the code would harm unfinished runs")

type harmError string

func (e harmError) Error() string        { return string(e) }
func (e harmError) Is(target error) bool { return target == ErrHarmsRuns }

// checkRuns asks a node for its verdict on an announcement. A replay that proves nothing is no
// reason in itself to stop a deployment, which may be an urgent repair.
func (d *deployment) checkRuns(ctx context.Context, p *plan.Pending) error {
	v := p.Worker.Version(p.Worker.Split.Stable) // runs use no other
	if !d.guardsRuns || v == nil || len(p.Orphaned) == 0 &&
		!slices.ContainsFunc(v.External, binding.Binding.DeclaresWorkflow) {
		return nil
	}

	verdict, err := d.awaitVerdict(ctx)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	} else if transport.UnknownRequest(err) {
		verdict = RunVerdict{Unchecked: true, Detail: "a node runs an earlier release"}
	} else if err != nil {
		verdict = RunVerdict{Unchecked: true, Detail: err.Error()}
	}

	detail := ""
	if verdict.Detail != "" {
		detail = " (" + verdict.Detail + ")"
	}
	if verdict.Harm != "" {
		return harmError(verdict.Harm + detail)
	}
	if verdict.Unchecked {
		d.result.Warnings = append(d.result.Warnings, "cannot check all unfinished runs"+detail+
			"; let an admin run `runs check` in the project")
	}
	return nil
}

func (d *deployment) awaitVerdict(ctx context.Context) (RunVerdict, error) {
	ctx, cancel := context.WithTimeout(ctx, WaitTime)
	defer cancel()
	for {
		r, err := d.ask(ctx, requestRuns, &request{ID: d.change.ID})
		if err != nil {
			return RunVerdict{}, err
		} else if r.Runs != nil {
			return *r.Runs, nil
		}
	}
}

// runChecks has the replays of a node, by the IDs of their announcements.
type runChecks struct {
	guard RunGuard // may be nil

	mu  sync.Mutex
	all map[string]*runCheck
}

type runCheck struct {
	manifest string
	done     chan struct{}
	verdict  RunVerdict // valid once done is closed
}

// SetRunGuard must be called before the first request. g may be nil.
func (s *Service) SetRunGuard(g RunGuard) { s.runs.guard = g }

// answerRuns leaves Runs out while the replay continues, which may outlast a request.
func (s *Service) answerRuns(ctx context.Context, q *request, r *response) ([]byte, error) {
	t, err := s.ReadTable(ctx, true)
	if err != nil {
		return nil, err
	}
	if err := checkPending(t, q); err != nil {
		return nil, convertScopeError(err)
	}

	check := s.runs.begin(t, q)
	select {
	case <-check.done:
		r.Runs = new(check.verdict)
		if q.Scope != nil {
			r.Runs.Detail = ""
		}
	case <-time.After(time.Second):
	case <-ctx.Done():
	}
	return actor.Marshal(r)
}

// begin returns the replay for the announcement of q, and starts it if necessary.
func (c *runChecks) begin(t *plan.Table, q *request) *runCheck {
	check := &runCheck{done: make(chan struct{})}
	old, next := findSwitch(t, q.ID)
	if old == nil || next == nil || old.ID == next.ID || c.guard == nil {
		close(check.done)
		return check
	}
	// A replay has no Go classes, so a new class could take the name of one, and read its objects.
	mayReplay := q.Scope == nil || maps.Equal(old.Classes, next.Classes)

	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.all, func(id string, _ *runCheck) bool { return t.Announced(id) == nil })
	if begun := c.all[q.ID]; begun != nil && begun.manifest == next.Manifest {
		return begun
	}
	if c.all == nil {
		c.all = map[string]*runCheck{}
	}
	check.manifest = next.Manifest
	c.all[q.ID] = check

	go func() {
		defer close(check.done)
		worker := t.Announced(q.ID).Worker.Name
		check.verdict = c.guard.CheckRuns(context.Background(), worker, next, mayReplay)
	}()
	return check
}

// findSwitch returns the stable versions before and after an announcement. Each may be nil.
func findSwitch(t *plan.Table, id string) (old, next *plan.Version) {
	p := t.Announced(id)
	if p == nil || t.Workers[p.Worker.Name] == nil {
		return nil, nil
	}
	w := t.Workers[p.Worker.Name]
	return w.Version(w.Split.Stable), p.Worker.Version(p.Worker.Split.Stable)
}
