package workflow

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow/runs"
	"github.com/ringfence/ringfence/actor/host/retry"
	"github.com/ringfence/ringfence/actor/hosting"
	"github.com/ringfence/ringfence/actor/internal/run/driver"
	"github.com/ringfence/ringfence/actor/internal/run/journal"
	"github.com/ringfence/ringfence/actor/internal/seam"
	"github.com/ringfence/ringfence/actor/internal/traits"
	"github.com/ringfence/ringfence/actor/tracing"
	"github.com/ringfence/ringfence/actor/workers/binding"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/stores"
	"github.com/ringfence/ringfence/actor/workers/stores/trigger"
	"github.com/ringfence/ringfence/actor/workers/workflow/internal/scheduler"
)

// Table is the process's table of deployments. *deploy.Follower describes the methods.
type Table interface {
	FindWorkflow(class string) program.Declared
	FindLastRollback(worker string) uint64
	HasObjects(class string) bool
}

// Process is shared by the runs of a node.
type Process struct {
	Triggers *trigger.Process
	Table    Table
	// Replays makes each run replay after each step, as it may after any step in a cluster.
	Replays bool
	// IsShortOfMemory is js.Runtime.IsShortOfMemory. It may be nil.
	IsShortOfMemory func(workflow string) bool

	tokens  sync.Map // by shard: the token under which the table was last read
	windows sync.Map // by class

	counter counter
}

// NewClass returns the class that serves all workflows of a process.
func NewClass(p *Process) actor.Class {
	return actor.Define(binding.ClassWorkflow, p.newObject, actor.Interleaved(), actor.Internal(),
		func(o *hosting.ClassOptions) {
			o.Traits = &traits.Traits{IsFlow: true, Index: driver.NewIndex(), Serves: p.serves,
				NotForGateways: []string{driver.WakeMethod, runs.RepairMethod}}
		})
}

// serves also says yes for a workflow that is no longer deployed, whose runs must show as stuck.
func (p *Process) serves(class string) bool {
	return binding.IsWorkflowClass(class) && !p.Table.HasObjects(class)
}

type host interface {
	seam.Script
	seam.Flow
	seam.Workflow
}

// object is a run. It is interleaved, so its methods answer while a pass waits for the code.
type object struct {
	process *Process
	state   *actor.State
	host    host
	runner  *trigger.Runner
	ledger  *stores.Ledger

	run    scheduler.Run
	stored scheduler.Head // see save
	// news is nil unless a pass is under way. That sees what other events change, and sets the
	// schedule at its end.
	news chan struct{}
	// dequeue is nil unless a pass waits for its place. It ends that wait.
	dequeue func()

	logged *passLog // nil between passes
}

func (p *Process) newObject(ctx context.Context, s *actor.State) (*object, error) {
	h, ok := hosting.Pages(s).(host)
	if !ok {
		return nil, errors.New("this host cannot run Workers")
	}
	runner, err := p.Triggers.NewRunner(s)
	if err != nil {
		return nil, err
	}
	o := &object{process: p, state: s, host: h, runner: runner,
		ledger: stores.NewLedger(s.Storage())}
	// As for objects: no run goes back to an older table than that of an earlier owner.
	shard, token := h.Tenure()
	if last, _ := p.tokens.Load(shard); last != token {
		if err := runner.RefreshTable(ctx); err != nil {
			return nil, err
		}
		p.tokens.Store(shard, token)
	}
	if !p.serves(s.ID().Class) { // the host has chosen before the first table was read
		return nil, &actor.Error{Code: actor.CodeUnknownClass, Outcome: actor.DidNotRun,
			Retryable: true, Message: "class " + s.ID().Class + " is not a workflow"}
	}
	_, err = s.Storage().Get(ctx, journal.RunKey, &o.stored)
	o.run.Head = o.stored
	if err == nil && o.stored.Discard != 0 {
		// Loading completes the restart. That has set the schedule already, and a copy of the run
		// must not get one by being read.
		if err = o.load(ctx); err == nil {
			o.save(ctx)
			o.unload()
		}
	}
	return o, err
}

func now() int64 { return time.Now().UnixMilli() }

// findWorkflow reads the table anew before it returns a workflow without a Program.
func (o *object) findWorkflow(ctx context.Context) (program.Declared, error) {
	class := o.state.ID().Class
	if w := o.process.Table.FindWorkflow(class); w.Program != nil {
		return w, nil
	}
	err := o.runner.RefreshTable(ctx)
	return o.process.Table.FindWorkflow(class), err
}

var errNotFound = scheduler.Refuse("instance.not_found", "Instance does not exist")

// Creation is the argument of Create.
type Creation struct {
	Params []byte `json:"params"`
	binding.Retention
}

// Create starts the run, or fails if it exists.
func (o *object) Create(ctx context.Context, w stores.Write[Creation]) (bool, error) {
	declared, err := o.findWorkflow(ctx)
	if err != nil {
		return false, err
	}
	if declared.Program == nil {
		return false, scheduler.Refuse("workflow.not_found", "No Worker has the workflow of class "+
			"%s; deploy the one that script_name names", o.state.ID().Class)
	}
	if len(w.Arg.Params) > scheduler.MaxValue {
		return false, scheduler.Refuse("body", "The instance parameters exceed 1 MiB")
	}
	return stores.Apply(ctx, o.ledger, w, func(ctx context.Context, c Creation) (bool, error) {
		h := &o.run.Head
		if h.State != "" {
			return false, scheduler.Refuse("instance.already_exists",
				"Workflow instance with id %q already exists", o.state.ID().Key)
		}
		o.mustStore(o.state.Storage().Put(ctx, journal.ArgumentKey, actor.Raw(c.Params)))
		usual := declared.ReadWorkflowSettings().Retention
		h.Retention = binding.Retention{Success: cmp.Or(c.Success, usual.Success),
			Error: cmp.Or(c.Error, usual.Error)}
		h.State, h.Started = journal.Running, now()
		h.Trace, h.Deferrals = driver.FormatTrace(ctx)
		o.save(ctx)
		o.notify(ctx)
		return true, nil
	})
}

// Status is the result of the method Status.
type Status struct {
	Status string        `json:"status"`
	Result *StatusResult `json:"result,omitempty"`
}

// StatusResult is the output of a run, or the error that has ended it.
type StatusResult struct {
	Value   []byte `json:"value,omitempty"`
	Name    string `json:"name,omitempty"`
	Message string `json:"message"`
}

// Status returns what JavaScript knows as the status of an instance.
func (o *object) Status(ctx context.Context, withResult bool) (Status, error) {
	if o.run.Head.State == "" {
		return Status{}, errNotFound
	}
	out := Status{Status: o.status()}
	key := map[string]string{"complete": journal.OutputKey,
		"errored": scheduler.FailureKey}[out.Status]
	if key == "" || !withResult {
		return out, nil
	}
	r, _, err := actor.Get[program.Result](ctx, o.state.Storage(), key)
	out.Result = (&StatusResult{Name: r.Name, Message: r.Message})
	if r.Name == "" {
		out.Result.Value = r.Value
	}
	return out, err
}

// status adds to scheduler.Head.DescribeStatus what only this node knows. Of a long queue, only the
// first runs wait in memory.
func (o *object) status() string {
	status := o.run.Head.DescribeStatus()
	switch isQueued := o.dequeue != nil; {
	case status == "waiting" && isQueued,
		status == "running" && (isQueued || o.news == nil && o.newPlace().hasQueue()):
		return "queued"
	}
	return status
}

// Event is the argument of Send.
type Event struct {
	Type    string `json:"type"`
	Payload []byte `json:"payload"`
}

// Send queues an event for a wait.
func (o *object) Send(ctx context.Context, w stores.Write[Event]) (bool, error) {
	if o.run.Head.State == "" { // a ledger would stay forever
		return false, errNotFound
	}
	return stores.Apply(ctx, o.ledger, w, func(ctx context.Context, e Event) (bool, error) {
		isAwaited, err := o.run.AddEvent(e.Type, e.Payload, tracing.From(ctx).EmailChain(), now())
		o.save(ctx)
		if isAwaited || o.news != nil {
			o.notify(ctx)
		}
		return err == nil, err
	})
}

// Control is the argument of the method Control.
type Control struct {
	Action   string                  `json:"action"` // pause, resume, terminate or restart
	Rollback bool                    `json:"rollback"`
	From     *scheduler.RestartPoint `json:"from"`
}

// Control pauses, resumes, terminates or restarts the run.
func (o *object) Control(ctx context.Context, w stores.Write[Control]) (bool, error) {
	if o.run.Head.State == "" {
		return false, errNotFound
	}
	return stores.Apply(ctx, o.ledger, w, func(ctx context.Context, c Control) (bool, error) {
		err := o.change(ctx, func() error {
			switch c.Action {
			case "pause":
				o.run.Pause(o.news != nil, now())
			case "resume":
				o.run.Resume(now())
			case "terminate":
				return o.run.Terminate(c.Rollback, now())
			case "restart":
				if err := o.run.BeginRestart(c.From); err != nil {
					return err
				}
				o.save(ctx)
				o.notify(ctx) // in the first batch, or a crash would leave the run without a pass
				o.run.FinishRestart()
			default:
				return scheduler.Refuse("body", "The action %.40q is unknown", c.Action)
			}
			return nil
		})
		return err == nil, err
	})
}

// change calls fn with the steps loaded. Unless that fails, it stores the run and lets it go on.
func (o *object) change(ctx context.Context, fn func() error) error {
	if err := o.load(ctx); err != nil {
		return err
	}
	defer o.unload()
	if err := fn(); err != nil {
		return err
	}
	o.save(ctx)
	o.notify(ctx)
	return nil
}

// notify lets the run look at what an event has changed.
func (o *object) notify(ctx context.Context) {
	h := &o.run.Head
	if o.dequeue != nil && (!h.Active() || h.State == journal.Paused) {
		o.dequeue()
	}

	switch {
	case o.news != nil:
		select {
		case o.news <- struct{}{}:
		default:
		}
	case h.Active() && h.State != journal.Paused:
		o.mustStore(driver.WakeAt(ctx, o.state, now()))
	default: // with a schedule, the end of a hold would move the waits of a paused run twice
		o.mustStore(o.state.Unschedule(ctx, driver.WakeSchedule))
		o.host.FlowFails("", retry.Failure{}, false)
	}
}
