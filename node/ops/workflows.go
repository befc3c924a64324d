package ops

import (
	"context"
	"slices"
)

// Workflow is a workflow that a Worker declares.
type Workflow struct {
	Class  string `json:"class"` // of its runs
	Name   string `json:"name"`
	Export string `json:"class_name"`
	Worker string `json:"worker"`
}

// RunClasses says which classes of a node have runs.
type RunClasses struct {
	Flows []string // including the classes of Workflows
	// Workflows are those that are deployed. It is nil if the node cannot run any.
	Workflows []Workflow
	// Classes are those whose objects can be called, such as Durable Objects.
	Classes []struct{ Class string }
}

// ListRunClasses asks one node.
func (c *Client) ListRunClasses(ctx context.Context) (*RunClasses, error) {
	return askJSON[RunClasses](ctx, c, "classes", struct{}{})
}

// ListServedFlows returns the Go flows of the node that answers, as far as operators see them.
func (c *Client) ListServedFlows(ctx context.Context) (names []string, _ error) {
	all, err := c.ListRunClasses(ctx)
	if err != nil {
		return nil, err
	}

	for _, class := range all.Classes {
		isWorkflow := func(w Workflow) bool { return w.Class == class.Class }
		if slices.Contains(all.Flows, class.Class) &&
			!slices.ContainsFunc(all.Workflows, isWorkflow) {
			names = append(names, class.Class)
		}
	}
	return names, nil
}

// RunCounts counts the runs of a workflow that have started and ended on one node.
type RunCounts struct {
	Started  uint64 `json:"started"`
	Done     uint64 `json:"done"`
	Failed   uint64 `json:"failed"`
	Canceled uint64 `json:"canceled"` // terminated
}
