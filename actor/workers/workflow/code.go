package workflow

import (
	"context"
	"errors"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/workers/program"
	"github.com/ringfence/ringfence/actor/workers/workflow/internal/scheduler"
)

// RunFunc is js.Runtime.Event.
type RunFunc func(context.Context, *program.Program, *program.Event) (program.Outcome, error)

// code is the JavaScript of one pass.
type code struct {
	program *program.Program
	event   *program.Event
	// orders never blocks: the scheduler waits until a list is obeyed, except before its last.
	orders  chan []program.Order
	reports chan program.Report

	ended   chan struct{} // closed after the next two are set
	outcome program.Outcome
	err     error
}

func newCode(w program.Declared, instance string, h *scheduler.Head, params actor.Raw) *code {
	c := &code{program: w.Program, orders: make(chan []program.Order, 2),
		reports: make(chan program.Report), ended: make(chan struct{})}
	c.event = &program.Event{Handler: program.Workflow, Name: w.Target,
		Pass: &program.Pass{Export: w.Export, Instance: instance, Created: h.Started,
			Params: params, Rollbacks: h.Rollbacks, Orders: c.orders, Reports: c.reports}}
	return c
}

// start runs the code until ctx ends, or its isolate does.
func (c *code) start(ctx context.Context, run RunFunc) {
	go func() {
		defer close(c.ended)
		if c.outcome, c.err = run(ctx, c.program, c.event); c.err == nil && c.outcome.Failure == nil {
			c.err = errors.New("the pass was interrupted")
		}
	}()
}
