package workflow

import "context"

// HoldsSteps is a method of a run only in tests.
func (o *object) HoldsSteps(context.Context) (bool, error) { return o.run.IsLoaded(), nil }
