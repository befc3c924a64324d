package classes

import (
	"context"

	"github.com/ringfence/ringfence/actor"
	"github.com/ringfence/ringfence/actor/flow"
)

// StepNames are the steps of a run of the class Flow.
var StepNames = [...]string{"a", "b", "c", "d", "e"}

// fiveSteps adds one in each step. It fails if a step returns another's result.
func fiveSteps(f *flow.Flow, first int) (err error) {
	n := first
	for _, name := range StepNames {
		n, err = flow.Step(f, name, func(context.Context) (int, error) { return n + 1, nil })
		if err != nil {
			return err
		}
	}
	if n != first+len(StepNames) {
		return actor.Fail("wrong", "the steps have made %d of %d", n, first)
	}
	return nil
}
